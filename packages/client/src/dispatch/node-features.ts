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

/** Returns the error for a request that the node's version cannot serve, or null if it can. */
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
 * Adds `regions` to the message, and drops the fields that an older node would reject. Dropping them is safe. A region
 * without the `history` feature records no `message`. A node before 0.4 implies cluster version 0.3, in which
 * `remoteOnly` and `skipSchema` have no effect.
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
