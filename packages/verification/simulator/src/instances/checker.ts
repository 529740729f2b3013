import type { Values } from '../fleet/values.ts';
import { describeWrite, type Ledger, type Write } from './ledger.ts';

/** Values that start with this text come from rollouts. */
export const candidateMark = 'candidate';

/** A version that an instance has begun to run. */
export interface Run {
  /** The values by name, which is the key without its prefix and layer. */
  readonly values: Values;
  /** True if the instance reports that none of the values comes from a candidate. */
  readonly isStored: boolean;
}

/** A way in which a version breaks I24. */
export interface Finding {
  readonly kind: 'unknown value' | 'torn' | 'went back' | 'leftover' | 'silent reset' | 'empty';
  readonly message: string;
}

/** Maps each key to the number of a write. 0 stands for the time before the key's first write. */
type Positions = ReadonlyMap<string, number>;
/** Selects the writes that can explain a version. */
type History = (write: Write) => boolean;

const surviving: History = ({ isLost }) => !isLost;

/**
 * Checks I24 for one instance across its restarts, using only the versions that it runs and the writes in the ledger.
 *
 * A value identifies its write. A missing key could stem from any of its deletes, and a key hidden by an override from
 * any write. The checker therefore collects the possible writes of each key. It accepts a version if some choice among
 * them tears no transaction and moves no key backwards.
 */
export class VersionChecker {
  /** The regions that the instance has read from. */
  readonly regions: Set<string> = new Set();
  /** The instance has run a version that only the surviving writes explain, so it must not run a lost one again. */
  hasGivenUp = false;
  readonly #ledger: Ledger;
  readonly #layers: readonly string[];
  /** The oldest write of each key that can explain the versions so far. */
  #floors: Positions = new Map();
  #hasRunValues = false;
  #hasReportedReset = false;
  /** The evicted regions whose writes the instance has announced to give up, and has not given up yet. */
  #evicted: readonly string[] = [];

  /** `layers` are the directories that the instance merges, each with its slash. `['']` is the whole prefix. */
  constructor(ledger: Ledger, layers: readonly string[]) {
    this.#ledger = ledger;
    this.#layers = layers;
  }

  /** Records that the instance has reported the problem `reset`, after the eviction of these regions. */
  noteReset(evicted: Iterable<string> = []): void {
    this.#evicted = [...evicted];
    this.#hasReportedReset ||= this.#ledger.loss !== null;
  }

  /** Returns what is wrong with the version, or null. */
  check(run: Run): Finding | null {
    const { loss } = this.#ledger;
    if (run.values.size === 0 && this.#hasRunValues && loss?.isTotal === true)
      return { kind: 'empty', message: 'it runs the empty prefix of a replaced cluster' };
    this.#hasRunValues ||= run.values.size > 0;
    if (this.hasGivenUp) return this.#advance(this.#explain(run, surviving, this.#floors));
    const beforeLoss: History = ({ number }) => loss?.isTotal !== true || number <= loss.lastWrite;
    const held = this.#explain(run, beforeLoss, this.#floors);
    if ('kind' in held && this.#evicted.length > 0) {
      // An evicted region can rejoin, so its writes are not lost, and the instance may run them again.
      this.#floors = this.#floorsIn(({ region }) => !this.#evicted.includes(region));
      this.#evicted = [];
      return this.check(run);
    }
    if (loss === null || !('kind' in held)) return this.#advance(held);
    const taken = this.#explain(run, surviving, this.#floorsIn(surviving));
    if ('kind' in taken) return taken.kind === 'leftover' && held.kind === 'torn' && !loss.isTotal ? held : taken;
    // No reset report is needed if every lost write was overwritten, or deleted a key that is missing anyway.
    const asIfNothingLost = this.#explain(run, () => true, this.#floors);
    this.hasGivenUp = true;
    this.#floors = taken;
    if (this.#hasReportedReset || !('kind' in asIfNothingLost) || asIfNothingLost.kind !== 'went back') return null;
    return { kind: 'silent reset', message: `it has not reported a reset, but ${asIfNothingLost.message}` };
  }

  #advance(result: Positions | Finding): Finding | null {
    if ('kind' in result) return result;
    this.#floors = result;
    return null;
  }

  /**
   * Lowers each key's floor to its last write in `history`. After a loss, an instance may go back that far and no further.
   */
  #floorsIn(history: History): Positions {
    const lower = (key: string, floor: number): number =>
      this.#ledger.writesOf(key).findLast((write) => history(write) && write.number <= floor)?.number ?? 0;
    return new Map([...this.#floors].map(([key, floor]) => [key, lower(key, floor)]));
  }

  /** Returns the new floors, or the reason why `history` does not explain the version. */
  #explain(run: Run, history: History, floors: Positions): Positions | Finding {
    const choices = new Map<string, number[]>();
    for (const [key, shown] of this.#shownKeys(run)) {
      const writes = this.#ledger.writesOf(key);
      const matching = writes.filter(({ changes }) => shown === undefined || changes.get(key) === shown);
      const numbers = matching.filter(history).map(({ number }) => number);
      if (typeof shown !== 'string') numbers.unshift(0);
      const [source] = matching;
      if (numbers.length === 0)
        return source === undefined
          ? { kind: 'unknown value', message: `no writer stored ${key}=${shown}` }
          : { kind: 'leftover', message: `${key} is left over from the lost ${describeWrite(source)}` };
      const floor = floors.get(key) ?? 0;
      const allowed = numbers.filter((number) => number >= floor);
      if (allowed.length === 0) {
        const newer = describeWrite(writes.find(({ number }) => number === floor) as Write);
        return { kind: 'went back', message: `${key} is ${shown ?? 'missing'} after it has run ${newer}` };
      }
      choices.set(key, allowed);
    }
    return this.#findTear(choices, history) ?? new Map([...choices].map(([key, [oldest = 0]]) => [key, oldest]));
  }

  /**
   * Returns the state of each key in the version: its value, null if it is missing, or undefined if an override or a
   * candidate hides it.
   */
  #shownKeys({ values, isStored }: Run): Map<string, string | null | undefined> {
    const shown = new Map<string, string | null | undefined>();
    for (const key of this.#ledger.keys) if (this.#layers.some((layer) => key.startsWith(layer))) shown.set(key, null);
    for (const [name, value] of values) {
      const keys = this.#layers.map((layer) => layer + name);
      const wrote = (key: string): boolean =>
        this.#ledger.writesOf(key).some(({ changes }) => changes.get(key) === value);
      const isCandidate = !isStored && value.startsWith(candidateMark);
      const source = isCandidate ? keys.length : Math.max(0, keys.findLastIndex(wrote));
      for (const [index, key] of keys.entries())
        if (index <= source) shown.set(key, index === source ? value : undefined);
    }
    return shown;
  }

  /**
   * Looks for a torn transaction. It repeatedly discards a key's newest possible write if that write implies a newer
   * write of another key than the other key can have. A newer write of one key never makes another key's choice torn,
   * so the version is consistent exactly if every key keeps a possible write.
   */
  #findTear(choices: ReadonlyMap<string, number[]>, history: History): Finding | null {
    const exemptUpTo = this.#ledger.lastRepairedIn(this.regions);
    const tearAt = (key: string, newest: number): string | null => {
      const writes = this.#ledger.writesOf(key).filter((write) => history(write) && write.number <= newest);
      // A region's own writes of a key arrive in order everywhere. An earlier write from another region may still be on its way.
      for (const write of writes.filter(
        ({ number, region }) => number > exemptUpTo && region === writes.at(-1)?.region,
      )) {
        const lacking = [...write.changes.keys()].find(
          (other) => (choices.get(other)?.at(-1) ?? Infinity) < write.number,
        );
        if (lacking !== undefined) return `${key} has reached ${describeWrite(write)}, but ${lacking} has not`;
      }
      return null;
    };
    for (let isStable = false; !isStable;) {
      isStable = true;
      for (const [key, numbers] of choices) {
        const tear = tearAt(key, numbers.at(-1) ?? 0);
        if (tear === null) continue;
        if (numbers.length === 1) return { kind: 'torn', message: tear };
        numbers.pop();
        isStable = false;
      }
    }
    return null;
  }
}
