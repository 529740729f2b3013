import { clientId, type ClientId } from '@skerry/base';
import { hex } from '../../store/keys.ts';

/**
 * A lease holds keys of all partitions that came of one root, so each of them has it. The root decides of grants and revocations and numbers
 * them; whichever node hears of one tells the others. They take each number once, and none that is older than the lease they have.
 */
export interface LeaseOrder {
  readonly lease: string;
  /** 0: it is revoked. */
  readonly ttlMs: number;
  readonly order: number;
  /** Cluster time. */
  readonly atMs: number;
}

const mark = 'f'.repeat(20);
const minuteMs = 60_000;

/** The name under which the others are told: one for all clients, and born lately, however old these are. */
export function orderId({ order, atMs }: LeaseOrder): { client: ClientId; sequence: number; answeredBelow: number } {
  return { client: clientId(`${hex(atMs - (atMs % minuteMs), 12)}${mark}`), sequence: order, answeredBelow: 0 };
}

/** 0: it is a client's own. */
export function orderIn({ client, sequence }: { readonly client: ClientId; readonly sequence: number }): number {
  return client.endsWith(mark) ? sequence : 0;
}
