import {
  deliveryPrefix,
  hasFlags,
  historyFeature,
  regionsFeature,
  type ErrorCode,
  type RequestMessage,
} from '@skerry/protocol';
import type { Link } from '../connection/link.ts';
import type { CallRequest } from './call-entry.ts';

type Node = Pick<Link, 'features' | 'url' | 'announcesRelease'>;

const historyOperations: ReadonlySet<string> = new Set(['history', 'range', 'purge', 'historyStatus', 'setHistory']);

/** Why the node's version cannot serve the request; null: it can. */
export function refusalOfFeatures(
  { regions, operation }: CallRequest,
  { features, url, announcesRelease }: Node,
): { readonly code: ErrorCode; readonly detail: string } | null {
  if (regions !== undefined && !features.has(regionsFeature))
    return { code: 'UPGRADE_FIRST', detail: `regions requires version 0.3 on ${url}` };
  if (!features.has(historyFeature) && historyOperations.has(operation.kind))
    return { code: 'UPGRADE_FIRST', detail: `history requires version 0.3 on ${url}` };
  if (!features.has(historyFeature) && (operation.kind === 'lockRegions' || operation.kind === 'setLockRegion'))
    return { code: 'UPGRADE_FIRST', detail: `lock regions require version 0.3 on ${url}` };
  if (operation.kind === 'txn' && !features.has(historyFeature) && hasFlags(operation))
    return { code: 'UPGRADE_FIRST', detail: `flags require version 0.3 on ${url}` };
  if (!announcesRelease && operation.kind === 'validate')
    return { code: 'UPGRADE_FIRST', detail: `schemas require version 0.4 on ${url}` };
  if (!announcesRelease && operation.kind === 'get' && operation.key.startsWith(deliveryPrefix))
    return { code: 'UPGRADE_FIRST', detail: `plans require version 0.4 on ${url}` };
  return null;
}

/**
 * Adds `regions`. Drops the fields that the node would reject: without `history` its region records no message, and before 0.4 its
 * cluster version is 0.3, which makes `remoteOnly` and `skipSchema` void.
 */
export function withAddedFields(
  message: RequestMessage,
  { regions, operation }: CallRequest,
  node: Node,
): RequestMessage {
  const sent = regions === undefined ? message : { ...message, regions };
  let known = operation;
  if (known.kind === 'delete' && 'remoteOnly' in known && !node.announcesRelease) {
    const { remoteOnly: _, ...rest } = known;
    known = rest;
  }
  if (!node.announcesRelease && 'skipSchema' in known) {
    const { skipSchema: _, ...rest } = known;
    known = rest;
  }
  if ('message' in known && !node.features.has(historyFeature)) {
    const { message: _, ...rest } = known;
    known = rest;
  }
  return known === operation ? sent : { ...sent, operation: known };
}
