import { hasFlags, historyFeature, regionsFeature, type ErrorCode, type RequestMessage } from '@skerry/protocol';
import type { Link } from '../connection/link.ts';
import type { CallRequest } from './call-entry.ts';

type Node = Pick<Link, 'features' | 'url'>;

const historyOperations: ReadonlySet<string> = new Set(['history', 'range', 'purge', 'historyStatus', 'setHistory']);

/** Why the node's version cannot serve the request; null: it can. */
export function refusalOfFeatures(
  { regions, operation }: CallRequest,
  { features, url }: Node,
): { readonly code: ErrorCode; readonly detail: string } | null {
  if (regions !== undefined && !features.has(regionsFeature))
    return { code: 'UPGRADE_FIRST', detail: `regions requires version 0.3 on ${url}` };
  if (!features.has(historyFeature) && historyOperations.has(operation.kind))
    return { code: 'UPGRADE_FIRST', detail: `history requires version 0.3 on ${url}` };
  if (!features.has(historyFeature) && (operation.kind === 'lockRegions' || operation.kind === 'setLockRegion'))
    return { code: 'UPGRADE_FIRST', detail: `lock regions require version 0.3 on ${url}` };
  if (operation.kind === 'txn' && !features.has(historyFeature) && hasFlags(operation))
    return { code: 'UPGRADE_FIRST', detail: `flags require version 0.3 on ${url}` };
  return null;
}

/** Adds `regions`. Drops the message for a node that would reject it: such a node's region records no history. */
export function withAddedFields(
  message: RequestMessage,
  { regions, operation }: CallRequest,
  { features }: Node,
): RequestMessage {
  const sent = regions === undefined ? message : { ...message, regions };
  if (!('message' in operation) || features.has(historyFeature)) return sent;
  const { message: _, ...known } = operation;
  return { ...sent, operation: known };
}
