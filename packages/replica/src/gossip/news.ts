import { assertPresent } from '@skerry/base';
import { factBytesMax, factNamesMax, factsMax, type Fact } from './message.ts';

/** Keys of what changed lately. Each is pushed once, and rides on `rides` other messages (SWIM, section 4.1). */
export class News<Key> {
  /** Not yet pushed, the oldest first. */
  readonly #fresh = new Set<Key>();
  /** Rides left, 1 or more; the key whose turn is next stands first. */
  readonly #riding = new Map<Key, number>();

  get hasFresh(): boolean {
    return this.#fresh.size > 0;
  }

  add(key: Key, rides: number): void {
    this.#fresh.add(key);
    this.repeat(key, rides);
  }

  /** Rides without a push. */
  repeat(key: Key, rides: number): void {
    this.#riding.set(key, rides);
  }

  delete(key: Key): void {
    this.#fresh.delete(key);
    this.#riding.delete(key);
  }

  /** The next keys for a push, or for another message, up to the first that does not fit. */
  take(which: 'fresh' | 'riding', fits: (key: Key) => boolean): Key[] {
    const keys: Key[] = [];
    for (const key of which === 'fresh' ? this.#fresh : this.#riding.keys()) {
      if (!fits(key)) break;
      keys.push(key);
    }
    for (const key of keys) {
      if (which === 'fresh') this.#fresh.delete(key);
      else this.#ride(key);
    }
    return keys;
  }

  #ride(key: Key): void {
    const left = (this.#riding.get(key) ?? 0) - 1;
    this.#riding.delete(key);
    if (left > 0) this.#riding.set(key, left);
  }
}

/** Facts in rotation on one message. */
const rotationMax = 8;

/** The highest known version of each name. */
export class Facts {
  readonly #byName: (Fact | undefined)[] = [];
  readonly #news = new News<number>();

  get hasFresh(): boolean {
    return this.#news.hasFresh;
  }

  /** The copy that is kept, or null if `fact` is not newer than what is known. */
  learn({ name, version, bytes }: Fact, rides: number): Fact | null {
    if (version <= (this.#byName[name]?.version ?? -1)) return null;
    // Not `slice`: that of a Buffer is a view, and would keep a whole frame alive.
    const kept = { name, version, bytes: new Uint8Array(bytes) };
    this.#byName[name] = kept;
    this.#news.add(name, rides);
    return kept;
  }

  takeNews(which: 'fresh' | 'riding'): Fact[] {
    const fits = roomFor(factsMax);
    const factOf = (name: number): Fact => assertPresent(this.#byName[name], 'news of no fact', { name });
    return this.#news.take(which, (name) => fits(factOf(name))).map(factOf);
  }

  /** The first facts from the name `cursor` on; after the last name comes the first. */
  rotation(cursor: number): Fact[] {
    const fits = roomFor(rotationMax);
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

/** Counts facts into one list of a message, and says of each whether it still fits. */
function roomFor(countMax: number): (fact: Fact) => boolean {
  let count = 0;
  let bytes = 0;
  return (fact) => ++count <= countMax && (bytes += fact.bytes.length) <= factBytesMax;
}
