import { compareText, partitionPoint, withoutNested } from '@skerry/base';
import { deliveryPrefix, prefixesOf, recordKinds, recordsUnder } from '@skerry/delivery-records';
import { isEmptyInterval, isSystemKey, prefixEnd, systemPrefix, type KeyInterval } from '@skerry/protocol';

/**
 * The actions that a rule can allow. `operate` is administration (members, regions, leadership, access rules), and its
 * prefix must be ''. `report` allows writing the delivery reports about a prefix, and nothing else. `schema` allows changing the
 * schema records about a prefix; `operate` includes it, and `write` does not. The same holds for `bypass`, which allows
 * a write to skip protections and freezes. Such a write needs no `write`.
 */
export const accessActions = ['read', 'write', 'watch', 'report', 'schema', 'bypass', 'operate'] as const;
export type AccessAction = (typeof accessActions)[number];

/** The actions that a key is checked for. */
export type KeyAction = Exclude<AccessAction, 'report' | 'schema'>;

const schemaRecords = recordsUnder('schema', '');

export interface AccessRule {
  /** The key prefix that the rule applies to. '' matches all keys. */
  readonly prefix: string;
  readonly allow: readonly AccessAction[];
}

export { isSystemKey, systemPrefix };

interface RightsOptions {
  readonly includesRecords?: boolean;
  /** Single keys that the caller may write, whatever the rules say. */
  readonly writableKeys?: ReadonlySet<string> | null;
}

/** The union of a caller's rules. Rules only allow; there are no deny rules. */
export class Rights {
  readonly #prefixes: Readonly<Record<KeyAction, readonly string[]>>;
  /** The prefixes whose schema records the caller may change. */
  readonly #schemaPrefixes: readonly string[];
  readonly rules: readonly AccessRule[];
  readonly #includesRecords: boolean;
  readonly #writableKeys: ReadonlySet<string> | null;
  #withRecords: Rights | null = null;

  constructor(rules: readonly AccessRule[], { includesRecords = false, writableKeys = null }: RightsOptions = {}) {
    this.#writableKeys = writableKeys;
    this.rules = rules;
    this.#includesRecords = includesRecords;
    const prefixesFor = (action: AccessAction): readonly string[] =>
      withoutNested(rules.filter(({ allow }) => allow.includes(action)).map(({ prefix }) => prefix));
    const operate = prefixesFor('operate');
    this.#prefixes = {
      read: prefixesFor('read'),
      write: prefixesFor('write'),
      watch: prefixesFor('watch'),
      bypass: operate.length > 0 ? [''] : prefixesFor('bypass'),
      operate,
    };
    this.#schemaPrefixes = this.mayOperate ? [''] : prefixesFor('schema');
  }

  get mayOperate(): boolean {
    return this.#prefixes.operate.length > 0;
  }

  /**
   * The rights of a call that names a delivery record (a system key of `skerry apply` or a rollout). A rule for a
   * prefix also covers the records about all of that prefix.
   */
  get withRecords(): Rights {
    if (this.#includesRecords) return this;
    if (this.#withRecords !== null) return this.#withRecords;
    // A rule for a prefix of the system keys would cover the records of every prefix.
    const rules = this.rules.filter(({ prefix }) => !prefix.startsWith('\0'));
    const recordRulesOf = ({ prefix, allow }: AccessRule): AccessRule[] =>
      recordKinds.map((kind) => ({
        prefix: recordsUnder(kind, prefix),
        allow: kind === 'report' && allow.includes('report') ? [...allow, 'write'] : allow,
      }));
    const options = { includesRecords: true, writableKeys: this.#writableKeys };
    return (this.#withRecords = new Rights([...rules, ...rules.flatMap(recordRulesOf)], options));
  }

  /** The rights of one request that may also write exactly these keys. */
  withWritable(keys: readonly string[]): Rights {
    return new Rights(this.rules, { includesRecords: this.#includesRecords, writableKeys: new Set(keys) });
  }

  /** True if `key` is a system key that no rule can allow. */
  hides(key: string): boolean {
    return isSystemKey(key) && !(this.#includesRecords && key.startsWith(deliveryPrefix));
  }

  may(action: KeyAction, key: string): boolean {
    if (this.hides(key)) return false;
    if (this.#writableKeys !== null && action === 'write' && this.#writableKeys.has(key)) return true;
    if (this.#includesRecords && action === 'write' && key.startsWith(schemaRecords))
      return isCovered(key.slice(schemaRecords.length), this.#schemaPrefixes);
    return isCovered(key, this.#prefixes[action]);
  }

  /** A pattern is part of key names, so a caller sees only the patterns that can match keys on which it has one of these actions. */
  visiblePatterns(patterns: readonly string[], actions: readonly KeyAction[]): readonly string[] {
    if (this.mayOperate) return patterns;
    return patterns.filter((pattern) =>
      prefixesOf([pattern]).some((prefix) => actions.some((action) => this.allowedPrefixes(action, prefix).length > 0)),
    );
  }

  /** True if the rules allow the action on every key of the interval. Intervals never include system keys. */
  covers(action: KeyAction, interval: KeyInterval): boolean {
    const { key, end } = interval;
    if (end === undefined) return this.may(action, key);
    // The prefixes are sorted, so adjacent ranges are consecutive in the list.
    let from = key;
    for (const prefix of this.#prefixes[action]) {
      if (!from.startsWith(prefix)) continue;
      const next = prefixEnd(prefix);
      if (next === null) return true;
      from = next;
    }
    return isEmptyInterval({ key: from, end });
  }

  /**
   * The allowed part of the keys under `prefix`, as sorted prefixes of which none contains another. Returns `[prefix]`
   * if all of it is allowed.
   */
  allowedPrefixes(action: KeyAction, prefix: string): readonly string[] {
    const allowed = this.#prefixes[action];
    return isCovered(prefix, allowed) ? [prefix] : allowed.filter((each) => each.startsWith(prefix));
  }
}

/** The rights of every caller while access control is off, and of the bootstrap token. */
export const allRights: Rights = new Rights([{ prefix: '', allow: accessActions }]);

export const noRights: Rights = new Rights([]);

/** `prefixes` are sorted and none contains another, so only the last one that sorts at or before `key` can match. */
function isCovered(key: string, prefixes: readonly string[]): boolean {
  if (prefixes[0] === '') return true;
  const count = partitionPoint(prefixes.length, (at) => compareText(prefixes[at] as string, key) <= 0);
  return count > 0 && key.startsWith(prefixes[count - 1] as string);
}
