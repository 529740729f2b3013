import {
  intersection,
  intervalOf,
  prefixInterval,
  type ChangesOperation,
  type KeyInterval,
  type RangeOperation,
} from '@skerry/protocol';
import type { KeyAction, Rights } from '../callers/rights.ts';

export type IntervalOperation = RangeOperation | ChangesOperation;

/**
 * The operation as the core may serve it, or the reason to refuse it. A filtered one is narrowed to the readable prefixes, so that
 * neither its count nor its index reveals other keys.
 */
export function allowedPartOf<T extends IntervalOperation>(operation: T, rights: Rights): T | string {
  const interval = intervalOf(operation);
  if (operation.filtered !== true || interval.end === undefined || rights.covers('read', interval)) {
    const missing = actionsOf(operation).find((action) => !rights.covers(action, interval));
    return missing === undefined ? operation : intervalRefusal(missing, interval);
  }
  const within: string[] = [];
  for (const prefix of rights.allowedPrefixes('read', '')) {
    const part = intersection(interval, prefixInterval(prefix));
    if (part === null) continue;
    // A watch that left out readable keys would never report their changes.
    if (operation.kind === 'changes' && !rights.covers('watch', part)) return intervalRefusal('watch', part);
    within.push(prefix);
  }
  return { ...operation, within };
}

/** A watch that shows past values also reads the history. */
function actionsOf(operation: IntervalOperation): readonly KeyAction[] {
  if (operation.kind === 'range') return ['read'];
  return operation.fromRevision === undefined && operation.previous !== true ? ['watch'] : ['watch', 'read'];
}

export function intervalRefusal(action: KeyAction, { key, end }: KeyInterval): string {
  const [from, to] = [JSON.stringify(key), JSON.stringify(end)];
  const keys = end === undefined ? from : end === '' ? `all keys from ${from} on` : `all keys from ${from} up to ${to}`;
  return `no access rule allows this caller to ${action} ${keys}`;
}
