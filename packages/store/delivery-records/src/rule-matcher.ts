import { intersection, prefixEnd, prefixInterval, type KeyInterval } from '@skerry/api';
import { compareChangeRules, type ChangeRule } from './change-rules.ts';
import { KeyPatterns, prefixesOf } from './key-patterns.ts';

/** The patterns of one rule. */
interface Compiled {
  readonly rule: ChangeRule;
  readonly except: KeyPatterns<true>;
  /** The patterns without a wildcard. */
  readonly literals: readonly string[];
  readonly wildcards: KeyPatterns<true>;
  /** The ranges that contain every key which `wildcards` matches. */
  readonly ranges: readonly KeyInterval[];
}

/** Limits the work for a very long bound. A shorter prefix can only add rules to a result. */
const prefixLengthMax = 1_024;

const none: readonly ChangeRule[] = [];

/** Finds the protections and freezes that cover keys, whether or not they are in force. Results are sorted like `rules`. */
export class RuleMatcher {
  /** The freezes and then the protections, each by name. */
  readonly rules: readonly ChangeRule[];
  readonly #compiled: readonly Compiled[];
  /** The `keys` of all rules in one trie, so that the cost of a key that no rule covers does not grow with their number. */
  readonly #keys = new KeyPatterns<Compiled>();

  constructor(rules: readonly ChangeRule[]) {
    this.rules = rules.toSorted(compareChangeRules);
    this.#compiled = this.rules.map(compile);
    for (const compiled of this.#compiled) for (const pattern of compiled.rule.keys) this.#keys.add(pattern, compiled);
  }

  covering(key: string): readonly ChangeRule[] {
    const found = this.#keys.match(key);
    if (found.length === 0) return none;
    return found.flatMap(({ rule, except }) => (except.match(key).length > 0 ? [] : rule)).sort(compareChangeRules);
  }

  /**
   * The rules that could cover a key in the interval, whether or not such a key exists. It never misses a rule. It can name one too
   * many if the interval is not a prefix, or if no single exception matches all of it.
   */
  overlapping(interval: KeyInterval): readonly ChangeRule[] {
    if (interval.end === undefined) return this.covering(interval.key);
    const prefix = sharedPrefixOf(interval);
    if (!this.#keys.matchesSomeUnder(prefix)) return none;
    return this.#compiled.filter((compiled) => overlaps(compiled, interval, prefix)).map(({ rule }) => rule);
  }
}

function compile(rule: ChangeRule): Compiled {
  const wildcards = rule.keys.filter((pattern) => pattern.includes('*'));
  return {
    rule,
    except: trieOf(rule.except),
    literals: rule.keys.filter((key) => !key.includes('*') && trieOf([key]).match(key).length > 0),
    wildcards: trieOf(wildcards),
    ranges: prefixesOf(wildcards).map(prefixInterval),
  };
}

function trieOf(patterns: readonly string[]): KeyPatterns<true> {
  const trie = new KeyPatterns<true>();
  for (const pattern of patterns) trie.add(pattern, true);
  return trie;
}

function overlaps({ except, literals, wildcards, ranges }: Compiled, interval: KeyInterval, shared: string): boolean {
  if (literals.some((key) => intersection({ key }, interval) !== null && except.match(key).length === 0)) return true;
  return ranges.some((range) => {
    if (intersection(range, interval) === null) return false;
    const prefix = range.key.length > shared.length ? range.key : shared;
    return wildcards.matchesSomeUnder(prefix) && !except.matchesAllUnder(prefix);
  });
}

/** A prefix of every key in the interval. For the interval of a prefix, it is that prefix. */
function sharedPrefixOf({ key, end = '' }: KeyInterval): string {
  if (key.length <= prefixLengthMax && prefixEnd(key) === end) return key;
  let prefix = '';
  for (const character of key) {
    if (prefix.length >= prefixLengthMax || !end.startsWith(character, prefix.length)) break;
    prefix += character;
  }
  return prefix;
}
