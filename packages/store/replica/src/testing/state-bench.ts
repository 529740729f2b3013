import { nodeId, partitionId, regionId, replicaId, type ClientId } from '@skerry/base';
import { simpleConfig } from '@skerry/raft';
import { decodeBatch, encodeBatch } from '../state/batch.ts';
import { commandBytes, type Command, type CommandId } from '../state/command.ts';
import { decodeResult, encodeResult, type CommandResult } from '../state/result.ts';
import { StateMachine } from '../state/state-machine.ts';
import { MemoryStorage } from '../store/memory-storage.ts';
import { StagedStore } from '../store/staged-store.ts';

const initial = { config: simpleConfig([nodeId('n1')]), applied: 1, term: 1 };
const options = { region: regionId('r'), partition: partitionId(0), generation: 0, initial };
const client = 'a'.repeat(32) as ClientId;

/** One partition's state machine without Raft. Commands and results pass through their stored encodings. */
export class StateBench {
  readonly #storage = new MemoryStorage();
  #store = new StagedStore(this.#storage);
  #sequence = 0;
  state: StateMachine = new StateMachine(this.#store, options);
  valueBytesMax: number = 512 * 1_024;

  static withHistory(): StateBench {
    const bench = new StateBench();
    bench.apply([{ kind: 'historySwitch', generation: 1, isEnabled: true, bytesMax: 2 ** 30 }]);
    return bench;
  }

  nextId(): CommandId {
    return { client, sequence: ++this.#sequence, answeredBelow: this.#sequence };
  }

  /** Applies the commands as one log entry. */
  apply(commands: readonly Command[]): CommandResult[] {
    const { valueBytesMax, state } = this;
    const header = { wallMs: 1_000, clampMs: 2_000, clusterMs: 0, replica: replicaId(1), valueBytesMax };
    const entry = encodeBatch(header, commands.map(commandBytes));
    const { results } = state.apply(state.applied + 1, 1, decodeBatch(entry), entry);
    return results.map(({ result }) => decodeResult(encodeResult(result)));
  }

  /** Saves the state and opens it again, with empty caches. Returns the number and size of the records that were written. */
  reopen(): { records: number; bytes: number } {
    this.state.save();
    this.#store.saveDeferred();
    const writes = this.#store.takeBatch()?.writes ?? [];
    this.#storage.enqueue(writes.map(({ key, value }) => ({ key, value })));
    this.#storage.flushOne();
    this.#store = new StagedStore(this.#storage);
    this.state = new StateMachine(this.#store, options);
    return { records: writes.length, bytes: writes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0) };
  }
}
