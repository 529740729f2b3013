import type { PartitionId } from '@skerry/base';
import type { WaitingRead } from '../group/reads.ts';
import type { CommandId } from '../state/command.ts';
import { tell, type Asker, type WriteEnd } from '../writes/waiting-writes.ts';
import type { HeldKeys } from './held-keys.ts';
import type { Whereabouts } from './passing.ts';
import type { Participant } from './spanning-calls.ts';
import { OnBehalf } from '../writes/on-behalf.ts';

const againMs = 50;

/** One partition as a consistent read needs it. */
export interface ReadParticipant extends Participant {
  readonly heldKeys: HeldKeys;
  linearize(read: WaitingRead): void;
}

/** Keys of one partition that are not known to show what was written. */
interface Part {
  readonly id: PartitionId;
  readonly keys: ReadonlySet<string>;
  /** Where they are being read. */
  way: 'here' | 'elsewhere';
}

interface Late {
  readonly asker: Asker;
  readonly end: WriteEnd;
  readonly parts: Set<Part>;
}

/**
 * `resolve` asks the home of a transaction, which knows its result before the other partitions have written their part. So this node
 * reads its keys there, as a consistent read does, and tells the result after that: whoever reads here then sees all of it.
 */
export class Resolved {
  readonly #partitions: readonly ReadParticipant[];
  readonly #places: Whereabouts;
  #late: Late[] = [];

  constructor(partitions: readonly ReadParticipant[], places: Whereabouts) {
    this.#partitions = partitions;
    this.#places = places;
  }

  resolve(id: CommandId, home: PartitionId, asker: Asker, timeoutMs: number | null): void {
    (this.#partitions[home] as ReadParticipant).writes.resolve(id, this.before(asker, home, timeoutMs), timeoutMs);
  }

  /** Is told what the home knows, and tells `asker` once that is shown here. */
  before(asker: Asker, home: PartitionId, timeoutMs: number | null): Asker {
    const { turn } = this.#partitions[home] as ReadParticipant;
    const deadlineMs = timeoutMs === null ? null : turn.now.monoMs + timeoutMs + turn.options.timing.fenceGraceMs;
    return new OnBehalf(
      () => asker.open,
      (end) => this.#ended(end, { home, asker, deadlineMs }),
    );
  }

  /** Partitions may have moved away while they were read here. */
  flush(): void {
    if (this.#late.length === 0) return;
    this.#late = this.#late.filter(({ asker }) => asker.open);
    for (const late of this.#late)
      for (const part of late.parts)
        if (part.way === 'here' && this.#places.isAway(part.id)) this.#readElsewhere(late, part);
  }

  #ended(
    end: WriteEnd,
    { home, asker, deadlineMs }: { home: PartitionId; asker: Asker; deadlineMs: number | null },
  ): void {
    const { turn } = this.#partitions[home] as ReadParticipant;
    const keysOf: Map<PartitionId, Set<string>> = new Map();
    for (const { key } of end.kind === 'txn' ? end.results : []) {
      const id = turn.slices.partitionOf(key);
      if (id !== home) keysOf.set(id, (keysOf.get(id) ?? new Set()).add(key));
    }
    const parts = Array.from(keysOf, ([id, keys]): Part => ({ id, keys, way: 'here' }));
    const late: Late = { asker, end, parts: new Set(parts) };
    if (parts.length === 0) return tell(asker, end);
    this.#late.push(late);
    if (deadlineMs !== null) turn.at(deadlineMs, () => tell(asker, { kind: 'undecided' }));
    for (const part of parts)
      if (this.#places.isAway(part.id)) this.#readElsewhere(late, part);
      else this.#readHere(late, part);
  }

  #readHere(late: Late, part: Part): void {
    const partition = this.#partitions[part.id] as ReadParticipant;
    const isOpen = (): boolean => late.asker.open && part.way === 'here';
    const run = (): void => this.#shown(late, part);
    partition.heldKeys.whenReadable((key) => part.keys.has(key), { run, isOpen });
  }

  #readElsewhere(late: Late, part: Part): void {
    const { turn } = this.#partitions[part.id] as ReadParticipant;
    part.way = 'elsewhere';
    const left = new Set(part.keys);
    const look = (key: string): void =>
      this.#places.look(key, {
        isOpen: () => late.asker.open && left.has(key),
        answer: (answer) => {
          if (answer.kind === 'error' && answer.code === 'OVERLOADED')
            return turn.at(turn.now.monoMs + againMs, () => look(key));
          left.delete(key);
          if (left.size === 0) this.#shown(late, part);
        },
      });
    for (const key of part.keys) look(key);
  }

  #shown(late: Late, part: Part): void {
    late.parts.delete(part);
    if (late.parts.size === 0) tell(late.asker, late.end);
  }
}
