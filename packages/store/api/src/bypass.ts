import { isWellFormed, utf8Length } from '@skerry/base';
import { messageBytesMax } from './history.ts';
import type { ControlOperation, Operation } from './operations.ts';

/* A bypass exempts one write from protections and freezes. Its reason goes to the audit log, and to the start of the history's message. */

export const bypassBytesMax = 256;

/** Returns why the text cannot be the reason of a bypass, or null. */
export function bypassProblem(reason: string): string | null {
  if (reason.trim() === '') return 'the reason for a bypass must not be empty; name the incident or the ticket';
  if (!isWellFormed(reason) || /\p{Cc}/u.test(reason))
    return 'the reason for a bypass must be one line of text, without control characters';
  const bytes = utf8Length(reason);
  return bytes > bypassBytesMax ? `the reason for a bypass has ${bytes} bytes, the limit is ${bypassBytesMax}` : null;
}

/** Adds a bypass to an operation that changes keys, and returns any other one unchanged. */
export function bypassing<O extends Operation | ControlOperation>(operation: O, bypass: string): O {
  const changesKeys = ['set', 'delete', 'swap', 'txn', 'update', 'expire', 'restore'].includes(operation.kind);
  return changesKeys ? { ...operation, bypass } : operation;
}

/** Removes the fields that only the check of the rules needs. The reason of a bypass moves to the message. */
export function withoutRuleFields(operation: Operation | ControlOperation): Operation | ControlOperation {
  if ('toDelete' in operation) {
    const { toDelete: _, ...plain } = operation;
    return plain;
  }
  if (!('bypass' in operation)) return operation;
  const { bypass, ...plain } = operation;
  // Only registers have a history.
  return plain.kind === 'update' || plain.kind === 'restore'
    ? plain
    : { ...plain, message: bypassMessage(bypass, plain.message) };
}

/** For example `bypass "incident 4711": raise the timeout`. A message that was within the limit is cut so that it stays within it. */
export function bypassMessage(reason: string, message: string | null = null): string {
  let text = `bypass ${JSON.stringify(reason)}`;
  if (message === null || message === '') return text;
  text += ': ';
  if (utf8Length(message) > messageBytesMax) return text + message;
  let bytes = utf8Length(text);
  for (const character of message) {
    bytes += utf8Length(character);
    if (bytes > messageBytesMax) break;
    text += character;
  }
  return text;
}

/** Splits a message of the history into the reason of its bypass and the rest. Any writer can imitate the form, so only the audit log is proof. */
export function parseBypassMessage(text: string | null): {
  readonly bypass: string | null;
  readonly message: string | null;
} {
  const [, quoted, message = null] = /^bypass "((?:[^"\\]|\\["\\])+)"(?:: (.*))?$/s.exec(text ?? '') ?? [];
  return quoted === undefined
    ? { bypass: null, message: text }
    : { bypass: quoted.replaceAll(/\\(.)/g, '$1'), message };
}
