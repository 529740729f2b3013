// Consul's KV verbs as steps of a program. `PUT`, `DELETE` and transactions all use them.
import { prefixInterval, type Condition, type KeyState, type ProgramStep, type StepFailure } from '@skerry/api';
import { emptyBytes } from '@skerry/base';
import { quote } from './go-text.ts';
import type { Json } from './json-output.ts';
import { toRevision } from './read-options.ts';
import { leaseOf, sessionIdOf, sessionIdProblem } from './session-id.ts';

export interface KvOperation {
  readonly verb: string;
  readonly key: string;
  readonly value: Uint8Array;
  readonly flags: bigint;
  readonly index: bigint;
  readonly session: string;
}

export const blankOperation: KvOperation = { verb: '', key: '', value: emptyBytes, flags: 0n, index: 0n, session: '' };

const writeVerbs = new Set(['set', 'cas', 'lock', 'unlock', 'delete', 'delete-cas', 'delete-tree']);

export function isWriteVerb(verb: string): boolean {
  return writeVerbs.has(verb);
}

/** The last step yields the operation's result. Null for an unknown verb. */
export function stepsOf({ verb, key, value, flags, index, session }: KvOperation): ProgramStep[] | null {
  const content = { key, value, ...(flags === 0n ? {} : { flags: String(flags) }) };
  const interval = { key };
  const atIndex = modifiedAt(key, toRevision(index));
  switch (verb) {
    case 'set':
      return [{ kind: 'put', ...content, report: 'written' }];
    case 'cas':
      return [{ kind: 'put', ...content, onlyIf: atIndex, report: 'written' }];
    case 'lock':
    case 'unlock':
      return [{ kind: 'lock', action: verb === 'lock' ? 'acquire' : 'release', ...content, session: leaseOf(session) }];
    case 'delete':
      return [{ kind: 'delete', interval }];
    case 'delete-cas':
      return [{ kind: 'delete', interval, onlyIf: { ...atIndex, ifEmpty: true } }];
    case 'delete-tree':
      return [{ kind: 'delete', interval: prefixInterval(key) }];
    case 'get':
      return [assertion({ ...modifiedAt(key, 0), relation: '>' }), { kind: 'read', read: interval }];
    case 'get-tree':
      return [{ kind: 'read', read: prefixInterval(key) }];
    case 'check-index':
      return [assertion({ ...atIndex, ifEmpty: false })];
    case 'check-session': {
      const operand = { kind: 'session', session: session === '' ? '' : leaseOf(session) } as const;
      return [assertion({ interval, relation: '=', operand, ifEmpty: false })];
    }
    case 'check-not-exists':
      return [assertion(modifiedAt(key, 0))];
    default:
      return null;
  }
}

/** A step that fails whatever the key holds. */
export function failingStep(key: string): ProgramStep {
  return assertion({ ...modifiedAt(key, 0), relation: '<', ifEmpty: false });
}

/** Consul's message if the failure is an error. Null if it only means that a condition or a lock was not met. */
export function errorTextOf({ verb, key, session }: KvOperation, { reason }: StepFailure): string | null {
  if (reason === 'wrongType') return `key ${quote(key)} holds another value type; use Skerry's own API for it`;
  if (reason === 'valueTooLarge') return `value for key ${quote(key)} is too large; raise limits.valueBytesMax`;
  if (reason === 'lockDelay' || (verb !== 'lock' && verb !== 'unlock')) return null;
  if (session === '') return 'missing session';
  if (verb === 'unlock' || reason !== 'sessionNotFound') return null;
  return sessionIdProblem(session) ?? `invalid session ${quote(session)}`;
}

/** Consul's message for a failed operation of a transaction. */
export function failureTextOf(operation: KvOperation, failure: StepFailure): string {
  return errorTextOf(operation, failure) ?? unmetTextOf(operation, failure);
}

export function entryJson({ key, value, flags, lease, lockIndex, createRevision, modRevision }: KeyState): Json {
  return {
    LockIndex: lockIndex ?? 0,
    Key: key,
    Flags: BigInt(flags ?? 0),
    Value: value?.length === 0 ? null : value,
    Session: sessionIdOf(lease),
    CreateIndex: createRevision,
    ModifyIndex: modRevision,
  };
}

function unmetTextOf({ verb, key, index, session }: KvOperation, { reason, found }: StepFailure): string {
  const name = `key ${quote(key)}`;
  switch (verb) {
    case 'cas':
      return `failed to set ${name}, index is stale`;
    case 'delete-cas':
      return `failed to delete ${name}, index is stale`;
    case 'lock':
      return `failed to lock ${name}${reason === 'lockDelay' ? ' due to lock delay' : ', lock is already held'}`;
    case 'unlock':
      return `failed to unlock ${name}, lock isn't held, or is held by another session`;
    case 'get':
      return `${name} doesn't exist`;
    case 'check-not-exists':
      return `${name} exists`;
    case 'check-index':
      if (found === null) return `failed to check index, ${name} doesn't exist`;
      return `failed index check for ${name}, current modify index ${found.modRevision} != ${index}`;
    case 'check-session':
      if (found === null) return `failed to check session, ${name} doesn't exist`;
      return `failed session check for ${name}, current session ${quote(sessionIdOf(found.lease) ?? '')} != ${quote(session)}`;
    default:
      return `failed to ${verb} ${name}: ${reason}`;
  }
}

/** A key that does not exist counts as modified at revision 0. */
function modifiedAt(key: string, revision: number): Condition {
  return { interval: { key }, relation: '=', operand: { kind: 'modRevision', number: revision } };
}

function assertion(condition: Condition): ProgramStep {
  return { kind: 'assert', condition };
}
