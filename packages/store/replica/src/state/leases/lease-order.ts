import { clientId, type ClientId } from '@skerry/base';
import { hex } from '../../store/keys.ts';

/**
 * A numbered grant or revocation of a lease. After a split, a lease can have keys in all descendants of its initial
 * partition, so each of them stores the lease. The initial partition decides and numbers grants and revocations, and
 * the node that receives the result forwards it to the other descendants. They apply each number once, and ignore
 * numbers below that of the lease they have.
 */
export interface LeaseOrder {
  readonly lease: string;
  /** The granted TTL, or 0 for a revocation. */
  readonly ttlMs: number;
  readonly order: number;
  /** The cluster time of the grant or revocation. */
  readonly atMs: number;
}

const syntheticClientSuffix = 'f'.repeat(20);
const minuteMs = 60_000;

/**
 * The command ID under which an order is forwarded. Its client ID is synthetic, so its retry record is recent however old the real
 * client is. The ID carries the order's time, so that all nodes forward a retry under the same ID. If that time could look
 * expired, because the initial partition's cluster time is behind the other descendants', it carries the region time.
 */
export function leaseOrderId(
  { order, atMs }: LeaseOrder,
  { regionMs, sessionIdleMs }: { readonly regionMs: number; readonly sessionIdleMs: number },
): { client: ClientId; sequence: number; answeredBelow: number } {
  const isRecent = regionMs - atMs <= sessionIdleMs / 4;
  const timeMs = isRecent ? atMs : regionMs;
  // Many orders share one retry record.
  const stepMs = Math.min(isRecent ? minuteMs : 60 * minuteMs, Math.ceil(sessionIdleMs / 16));
  return {
    client: clientId(`${hex(timeMs - (timeMs % stepMs), 12)}${syntheticClientSuffix}`),
    sequence: order,
    answeredBelow: 0,
  };
}

/** The order number in an ID from {@link leaseOrderId}, or 0 for the ID of a real client. */
export function orderNumberOf({ client, sequence }: { readonly client: ClientId; readonly sequence: number }): number {
  return client.endsWith(syntheticClientSuffix) ? sequence : 0;
}
