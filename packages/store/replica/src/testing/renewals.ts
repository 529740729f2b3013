import type { Operation } from '@skerry/api';
import type { NodeId } from '@skerry/base';
import { World, type Call, type WorldOptions } from './world.ts';

/* Helpers for tests of renewals. */

export const renew = (lease: string): Operation => ({ kind: 'leaseKeepAlive', lease, key: 'k' });
export const isRenewed = ({ answer }: Call): boolean => answer?.kind === 'lease' && answer.outcome === 'applied';

/** A region with the leases `l0`, `l1` and so on. */
export function withLeases(
  count: number,
  ttlMs: number,
  options: WorldOptions = {},
): { world: World; leader: NodeId; follower: NodeId; leases: string[] } {
  const world = new World(options);
  const leader = world.awaitLeader();
  world.run(1_000);
  const leases = Array.from({ length: count }, (_, index) => `l${index}`);
  const grants = leases.map((lease) => world.call(leader, { kind: 'leaseGrant', lease, ttlMs, key: 'k' }));
  world.until(() => grants.every(({ answer }) => answer !== undefined));
  return { world, leader, follower: world.names.find((name) => name !== leader) as NodeId, leases };
}
