/** Facts about an error, for programs. Each field belongs to certain codes, and can be absent even with those. */
export interface ErrorDetails {
  /** `FORBIDDEN`: the action that the token lacks, such as `write` or `operate`. */
  readonly action?: string;
  /** `WRONG_TYPE`: the type of the key's value, such as `register` or `counter`. */
  readonly type?: string;
  /** `KEY_TOO_LONG`, `VALUE_TOO_LARGE`, `TXN_TOO_LARGE`, `LIMIT_EXCEEDED`: the size limit that was exceeded. */
  readonly bytesMax?: number;
  /** With `bytesMax`: the setting or option that raises it, such as `limits.valueBytesMax`. Absent if the limit is fixed. */
  readonly setting?: string;
  /** `SCHEMA_VIOLATION` of a schema that is being set: the number of stored values that violate it. */
  readonly count?: number;
  /** Takes the place of `count` if the node has stopped counting. */
  readonly countMin?: number;
  /** `NOT_FOUND`: the path, if the HTTP API has no such route. */
  readonly route?: string;
  /** `PROTECTED`, `FROZEN`: the name of the rule. */
  readonly rule?: string;
  /** With `rule`: the key that it covers. Absent for a range. */
  readonly key?: string;
  /** With `rule`: its message, if it has one. */
  readonly message?: string;
  /** `FROZEN`: the end of the freeze, in milliseconds since the Unix epoch. */
  readonly untilMs?: number;
  /** `PROTECTED`: `direct`, `not-a-promotion`, `too-early`, `failed`, `evidence`, `stages`, `skipped-stage` or `not-global`. `UPGRADE_FIRST` of a lock: `no-voters`. */
  readonly reason?: string;
  /** With the reason `too-early`: how much longer the rollout must last. */
  readonly remainingMs?: number;
  /** `SESSION_EXPIRED` of a global write: the time of a majority of the regions, with which its new ID must begin. */
  readonly timeMs?: number;
}

/** The type of each field. A reader skips the fields that it does not know, so adding one needs no new feature of the protocol. */
export const errorDetailTypes: Readonly<Record<keyof ErrorDetails, 'string' | 'number'>> = {
  action: 'string',
  type: 'string',
  bytesMax: 'number',
  setting: 'string',
  count: 'number',
  countMin: 'number',
  route: 'string',
  rule: 'string',
  key: 'string',
  message: 'string',
  untilMs: 'number',
  reason: 'string',
  remainingMs: 'number',
  timeMs: 'number',
};
