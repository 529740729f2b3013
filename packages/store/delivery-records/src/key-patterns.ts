/*
 * Matches keys against patterns with `*` and `**`, in time that is linear in the key's length. Glob libraries translate a pattern
 * into a regular expression, which can backtrack, and a node matches the keys of writes on its main thread.
 */
import { isWellFormed, utf8Length, withoutNested } from '@skerry/base';
import { systemPrefix } from '@skerry/api';

export const patternBytesMax = 512;
export const wildcardsMax = 8;
const slash = '/'.charCodeAt(0);

/** No pattern matches the system keys, or the keys of locks, elections and `getLastLog`. */
const exemptPrefixes = [systemPrefix, 'skerry/lock/', 'skerry/election/', 'skerry/last-log/'];

const none: readonly never[] = [];

function isExempt(key: string): boolean {
  return exemptPrefixes.some((prefix) => key.startsWith(prefix));
}

/** Returns why the text is not a valid pattern, or null if it is valid. */
export function patternProblem(pattern: string): string | null {
  if (!isWellFormed(pattern)) return 'contains a lone surrogate';
  if (utf8Length(pattern) > patternBytesMax) return `exceeds ${patternBytesMax} bytes`;
  return (pattern.match(/\*+/g)?.length ?? 0) > wildcardsMax ? `has more than ${wildcardsMax} wildcards` : null;
}

/** The prefixes that contain every key which the patterns match, in order. None contains another. */
export function prefixesOf(patterns: readonly string[]): readonly string[] {
  return withoutNested(patterns.map((pattern) => pattern.split('*', 1)[0] as string));
}

/** A position in one or more patterns. */
class State<T> {
  /** The wildcard that leads here, which can consume more characters. */
  readonly wildcard: '*' | '**' | null;
  /** The transitions, by UTF-16 code unit. */
  readonly next = new Map<number, State<T>>();
  afterStar: State<T> | null = null;
  afterDoubleStar: State<T> | null = null;
  /** The values of the patterns that end here. */
  readonly values: T[] = [];
  /** The last step of a match in which this state was entered. */
  step = 0;

  constructor(wildcard: State<T>['wildcard']) {
    this.wildcard = wildcard;
  }

  /** Adds the transition if it is missing. */
  after(unit: number): State<T> {
    if (!this.next.has(unit)) this.next.set(unit, new State(null));
    return this.next.get(unit) as State<T>;
  }
}

/**
 * Matches a key against many patterns in one pass. `*` matches within one segment, and `**` matches anything. The patterns share a trie,
 * whose states are followed together, so a match never backtracks, and ends at the first character that no pattern allows.
 */
export class KeyPatterns<T> {
  readonly #start = new State<T>(null);
  #step = 0;
  /** The states before and after a character. A match reuses both lists, because every write runs one. */
  #states: State<T>[] = [];
  #nextStates: State<T>[] = [];
  #nextCount = 0;

  /** The pattern matches the rest of a key after `prefix`, in which `*` is no wildcard. */
  add(pattern: string, value: T, prefix = ''): void {
    let state = this.#start;
    for (let at = 0; at < prefix.length; at++) state = state.after(prefix.charCodeAt(at));
    for (const [token] of pattern.matchAll(/\*+|[^*]/g)) {
      if (token === '*') state = state.afterStar ??= new State('*');
      else if (token.startsWith('*')) state = state.afterDoubleStar ??= new State('**');
      else state = state.after(token.charCodeAt(0));
    }
    state.values.push(value);
  }

  /** The values of the patterns that match, each once. */
  match(key: string): readonly T[] {
    const states = this.#statesAfter(key);
    if (states.every(({ values }) => values.length === 0) || isExempt(key)) return none;
    return [...new Set(states.flatMap(({ values }) => values))];
  }

  /** True if a pattern matches some key that starts with `prefix`. */
  matchesSomeUnder(prefix: string): boolean {
    return this.#statesAfter(prefix).length > 0 && !isExempt(prefix);
  }

  /** True if one pattern matches every key that starts with `prefix`, apart from the keys that no pattern matches. */
  matchesAllUnder(prefix: string): boolean {
    return this.#statesAfter(prefix).some(({ wildcard, values }) => wildcard === '**' && values.length > 0);
  }

  #statesAfter(text: string): readonly State<T>[] {
    this.#beginStep();
    this.#enter(this.#start);
    for (let at = 0; at < text.length && this.#nextCount > 0; at++) {
      const unit = text.charCodeAt(at);
      const count = this.#beginStep();
      for (let index = 0; index < count; index++) {
        const state = this.#states[index] as State<T>;
        if (state.wildcard === '**' || (state.wildcard === '*' && unit !== slash)) this.#enter(state);
        this.#enter(state.next.get(unit) ?? null);
      }
    }
    return this.#nextCount === 0 ? none : this.#nextStates.slice(0, this.#nextCount);
  }

  /** Returns the number of states that the previous step entered. */
  #beginStep(): number {
    const count = this.#nextCount;
    const entered = this.#nextStates;
    this.#nextStates = this.#states;
    this.#states = entered;
    this.#nextCount = 0;
    this.#step++;
    return count;
  }

  /** A wildcard can match nothing, so the states behind wildcards are entered too. */
  #enter(state: State<T> | null): void {
    if (state === null || state.step === this.#step) return;
    state.step = this.#step;
    this.#nextStates[this.#nextCount++] = state;
    if (state.afterStar !== null) this.#enter(state.afterStar);
    if (state.afterDoubleStar !== null) this.#enter(state.afterDoubleStar);
  }
}
