import { assertPresent } from '@skerry/base';
import { factBytesMax, factNamesMax, factsMax, type Fact } from '../../messages/gossip-message.ts';

/**
 * The keys of recent updates that still need dissemination. Each update is pushed once, and is piggybacked on `piggybackCount`
 * other messages (SWIM, section 4.1).
 */
export class DisseminationQueue<Key> {
  /** Keys that have not been pushed yet, oldest first. */
  readonly #fresh = new Set<Key>();
  /** The number of messages (at least 1) on which each key is still to be piggybacked, in round-robin order. */
  readonly #piggybacksLeft = new Map<Key, number>();

  get hasFresh(): boolean {
    return this.#fresh.size > 0;
  }

  add(key: Key, piggybackCount: number): void {
    this.#fresh.add(key);
    this.repeat(key, piggybackCount);
  }

  /** Piggybacks the key on `piggybackCount` messages without pushing it. */
  repeat(key: Key, piggybackCount: number): void {
    this.#piggybacksLeft.set(key, piggybackCount);
  }

  delete(key: Key): void {
    this.#fresh.delete(key);
    this.#piggybacksLeft.delete(key);
  }

  /** Takes the next keys to push (`fresh`) or to piggyback (`riding`), and stops at the first key that does not fit. */
  take(which: 'fresh' | 'riding', fits: (key: Key) => boolean): Key[] {
    const keys: Key[] = [];
    for (const key of which === 'fresh' ? this.#fresh : this.#piggybacksLeft.keys()) {
      if (!fits(key)) break;
      keys.push(key);
    }
    for (const key of keys) {
      if (which === 'fresh') this.#fresh.delete(key);
      else this.#countPiggyback(key);
    }
    return keys;
  }

  #countPiggyback(key: Key): void {
    const left = (this.#piggybacksLeft.get(key) ?? 0) - 1;
    this.#piggybacksLeft.delete(key);
    if (left > 0) this.#piggybacksLeft.set(key, left);
  }
}

/** The maximum number of facts in one message's rotation. */
const rotationMax = 8;

/** Stores the highest known version of each fact. */
export class FactStore {
  readonly #byName: (Fact | undefined)[] = [];
  readonly #updates = new DisseminationQueue<number>();

  get hasFresh(): boolean {
    return this.#updates.hasFresh;
  }

  /** Stores and returns a copy of `fact`, or returns null if it is not newer than the known version. */
  learn({ name, version, bytes }: Fact, piggybackCount: number): Fact | null {
    if (version <= (this.#byName[name]?.version ?? -1)) return null;
    // Avoid `slice`: on a Buffer it returns a view, which would keep the whole frame in memory.
    const kept = { name, version, bytes: new Uint8Array(bytes) };
    this.#byName[name] = kept;
    this.#updates.add(name, piggybackCount);
    return kept;
  }

  takeUpdates(which: 'fresh' | 'riding'): Fact[] {
    const fits = limitChecker(factsMax);
    const factOf = (name: number): Fact => assertPresent(this.#byName[name], 'news of no fact', { name });
    return this.#updates.take(which, (name) => fits(factOf(name))).map(factOf);
  }

  /** Returns the facts from the name `cursor` on, wrapping around after the last name. */
  rotation(cursor: number): Fact[] {
    const fits = limitChecker(rotationMax);
    const facts: Fact[] = [];
    const { length } = this.#byName;
    const first = cursor < length ? cursor : 0;
    for (let step = 0; step < length; step++) {
      const fact = this.#byName[(first + step) % length];
      if (fact === undefined) continue;
      if (!fits(fact)) break;
      facts.push(fact);
    }
    return facts;
  }
}

export function nameAfter(fact: Fact): number {
  return (fact.name + 1) % factNamesMax;
}

/**
 * Returns a predicate that counts each fact toward one list of a message, and is true while the list stays within its
 * limits.
 */
function limitChecker(countMax: number): (fact: Fact) => boolean {
  let count = 0;
  let bytes = 0;
  return (fact) => ++count <= countMax && (bytes += fact.bytes.length) <= factBytesMax;
}
