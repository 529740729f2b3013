/* Converts the conditions of a transaction. A malformed one throws, because a guard that tests something else lets its write through. */
import type { Compare } from '@skerry/protocol';
import { wrongKind } from '../arguments.ts';
import type { OptionNames } from '../option-names.ts';
import { checkKey, toBytesOrNull } from '../values.ts';
import type { TxnCompare } from './txn-types.ts';

export const conditionNames: OptionNames = new Set(['key', 'value', 'version', 'relation']);

interface Fields {
  readonly key: string;
  readonly value?: string | Uint8Array | null;
  readonly version?: unknown;
  readonly relation?: unknown;
}

/** A condition with both a value and a version needs both to hold. */
export function toCompares(condition: TxnCompare): Compare[] {
  if (typeof condition !== 'object' || condition === null)
    throw wrongKind('a condition of a transaction', 'an object', condition);
  const { value, version, relation = null }: Fields = condition;
  const key = checkKey(condition.key);
  const place = `the condition on ${JSON.stringify(key)}`;
  const compares: Compare[] = [];
  if ('value' in condition) compares.push({ kind: 'value', key, equals: toBytesOrNull(value as string, 'value') });
  if (version !== undefined) compares.push(versionCompare(key, { version, relation: relation ?? '=' }, place));
  else if (compares.length === 0)
    throw new TypeError(
      `${place} has no value or version; use version: null for a missing key, and add relation: '>' for an existing one`,
    );
  else if (relation !== null && relation !== '=')
    throw new TypeError(`${place} has a relation but no version; a value can only be tested for equality`);
  return compares;
}

function versionCompare(
  key: string,
  { version, relation }: Pick<Fields, 'version' | 'relation'>,
  place: string,
): Compare {
  if (version !== null && typeof version !== 'string')
    throw wrongKind(`${place}: version`, 'a string, or null for a missing key', version);
  if (relation !== '<' && relation !== '=' && relation !== '>')
    throw wrongKind(`${place}: relation`, "'<', '=' or '>'", relation);
  return { kind: 'version', key, relation, version };
}
