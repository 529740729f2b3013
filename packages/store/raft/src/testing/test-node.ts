import type { NodeId, Random } from '@skerry/base';
import {
  Raft,
  type ConfigState,
  type Entry,
  type LogIndex,
  type Message,
  type Output,
  type Persist,
  type RaftOptions,
  type ReadState,
} from '../index.ts';
import type { MemoryStorage } from './memory-storage.ts';

export const testTicks = { heartbeatTicks: 2, electionTicksMin: 10, electionTicksMax: 20 } as const;

export function testOptions(id: NodeId, random: Random, options: Partial<RaftOptions> = {}): RaftOptions {
  return {
    id,
    random,
    ...testTicks,
    appendBytesMax: 4096,
    inflightAppendsMax: 8,
    inflightBytesMax: 65_536,
    uncommittedBytesMax: 65_536,
    entriesCachedBytesMax: 1024,
    ...options,
  };
}

interface Unit {
  readonly persist: Persist | null;
  readonly messages: readonly Message[];
  readonly applied: LogIndex;
  readonly config: ConfigState;
}

/**
 * A test driver that follows the caller's rules for `Raft`. Its disk writes complete only when the test calls `sync`.
 */
export class TestNode {
  readonly id: NodeId;
  readonly storage: MemoryStorage;
  readonly options: RaftOptions;
  raft: Raft;
  up = true;
  /** The applied index in memory. `storage.applied` is the durable one. */
  applied: LogIndex;
  config: ConfigState;
  /** The entries applied since the last restart. */
  appliedEntries: Entry[] = [];
  readStates: ReadState[] = [];
  /** The outputs since the last restart, for tests to inspect. */
  outputs: Output[] = [];
  keepOutputs = true;
  /** Sent and not yet taken by the network. */
  outbox: Message[] = [];
  onOutput: (output: Output) => void = () => {};
  #units: Unit[] = [];

  constructor(options: RaftOptions, storage: MemoryStorage) {
    this.id = options.id;
    this.options = options;
    this.storage = storage;
    this.applied = storage.applied;
    this.config = storage.config;
    this.raft = new Raft(options, storage, storage.restored());
  }

  get persistsOutstanding(): number {
    return this.#units.length;
  }

  /** Processes all outputs. Their disk writes stay outstanding until `sync`. */
  run(): void {
    const { outdatedBy } = this.raft;
    if (outdatedBy !== null) throw new Error(`${outdatedBy} shows that ${this.id} has lost committed entries`);
    let count = 0;
    for (let output = this.raft.takeOutput(); output !== null; output = this.raft.takeOutput()) {
      // No events arrive during this loop, so the outputs must come to an end.
      if (count++ > 1000) throw new Error(`${this.id} has output without end`);
      if (this.keepOutputs) this.outputs.push(output);
      this.onOutput(output);
      this.outbox.push(...output.messages);
      this.#apply(output);
      if (output.persist !== null || this.#units.length > 0) {
        this.#units.push({
          persist: output.persist,
          messages: output.messagesAfterPersist,
          applied: this.applied,
          config: this.config,
        });
      } else {
        this.outbox.push(...output.messagesAfterPersist);
      }
    }
  }

  /** Makes the oldest `count` outstanding writes durable. */
  sync(count = Infinity): void {
    for (let i = 0; i < count && this.#units.length > 0; i++) {
      const unit = this.#units.shift() as Unit;
      if (unit.persist !== null) this.storage.write(unit.persist);
      this.storage.writeApplied(unit.applied, unit.config);
      this.outbox.push(...unit.messages);
      if (unit.persist === null) continue;
      if (unit.persist.snapshot !== null) this.#installed(unit.persist.snapshot.index, unit.persist.snapshot.config);
      this.raft.persisted(unit.persist.id);
    }
  }

  crash(): void {
    this.up = false;
    this.#units = [];
    this.outbox = [];
  }

  restart(): void {
    this.crash();
    this.up = true;
    this.applied = this.storage.applied;
    this.config = this.storage.config;
    this.appliedEntries = [];
    this.readStates = [];
    this.outputs = [];
    this.raft = new Raft(this.options, this.storage, this.storage.restored());
  }

  /** Compacts the stored log up to `index`, or up to the durable applied index if that is lower. */
  compact(index: LogIndex): void {
    const to = Math.min(index, this.storage.applied) as LogIndex;
    if (to <= this.storage.base.index) return;
    this.storage.compactTo(to);
    this.raft.compacted(to);
  }

  #apply(output: Output): void {
    for (const entry of output.committed) {
      if (entry.index !== this.applied + 1) throw new Error(`${this.id} applies ${entry.index} after ${this.applied}`);
      this.applied = entry.index;
      if (this.keepOutputs) this.appliedEntries.push(entry);
    }
    // This driver adopts a snapshot's configuration later, when the snapshot is durable.
    if (output.config !== null && !(output.persist !== null && output.persist.snapshot !== null))
      this.config = output.config;
    if (output.committed.length > 0) this.raft.applied(this.applied);
    this.readStates.push(...output.readStates);
  }

  #installed(index: LogIndex, config: ConfigState): void {
    if (index <= this.applied) return;
    this.applied = index;
    this.config = config;
  }
}
