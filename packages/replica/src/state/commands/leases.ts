import { commandId, type CommandId } from '../command-id.ts';
import { orderIn, type LeaseOrder } from '../leases/lease-order.ts';
import { deleteKey, type Machine, type Writes } from '../machine.ts';
import { count, text } from '../record.ts';
import type { CommandResult } from '../result.ts';

export type LeaseCommand =
  | { readonly kind: 'leaseGrant'; readonly id: CommandId; readonly lease: string; readonly ttlMs: number }
  | { readonly kind: 'leaseKeepAlive'; readonly id: CommandId; readonly lease: string }
  /** Deletes the keys that hang on it. */
  | { readonly kind: 'leaseRevoke'; readonly id: CommandId; readonly lease: string };

export const leases: Writes<LeaseCommand> = {
  leaseGrant: {
    code: 5,
    fields: { id: commandId, lease: text, ttlMs: count },
    answer(machine, { id, lease, ttlMs }) {
      const { leases: all, header } = machine;
      if (orderIn(id) > 0) return obey(machine, { lease, ttlMs, order: orderIn(id) });
      if (all.find(lease) !== null) return { kind: 'error', code: 'LEASE_EXISTS' };
      const ordered = nextOrder(machine, { lease, ttlMs, isFound: true });
      all.extend(lease, { ttlMs, order: ordered?.order ?? 0 }, header.clusterMs);
      return ordered ?? { kind: 'lease', ttlMs };
    },
  },

  leaseKeepAlive: {
    code: 6,
    fields: { id: commandId, lease: text },
    answer({ leases: all, header }, { lease }) {
      const found = all.find(lease);
      if (found === null) return { kind: 'error', code: 'LEASE_NOT_FOUND' };
      all.extend(lease, found, header.clusterMs);
      return { kind: 'lease', ttlMs: found.ttlMs };
    },
  },

  leaseRevoke: {
    code: 7,
    fields: { id: commandId, lease: text },
    answer(machine, { id, lease }) {
      if (orderIn(id) > 0) return obey(machine, { lease, ttlMs: 0, order: orderIn(id) });
      const isFound = machine.leases.find(lease) !== null;
      if (isFound) end(machine, lease);
      // Also of one that is not here: the node that was to tell the others of an earlier revocation may have died.
      const ordered = nextOrder(machine, { lease, ttlMs: 0, isFound });
      return ordered ?? (isFound ? { kind: 'lease', ttlMs: 0 } : { kind: 'error', code: 'LEASE_NOT_FOUND' });
    },
  },
};

type Ordered = Extract<CommandResult, { kind: 'leaseOrder' }>;

function end(machine: Machine, lease: string): void {
  for (const key of machine.leases.keysOf(lease)) deleteKey(machine, key);
  machine.leases.remove(lease);
}

/** null: the partition never began to split. */
function nextOrder({ header }: Machine, what: Pick<Ordered, 'lease' | 'ttlMs' | 'isFound'>): Ordered | null {
  if (header.split.modulus === 0) return null;
  header.split = { ...header.split, leaseOrder: header.split.leaseOrder + 1 };
  return { kind: 'leaseOrder', ...what, order: header.split.leaseOrder, atMs: header.clusterMs };
}

/** A lease of the same name that is still here has ended at the root. Nobody asks for the result again. */
function obey(machine: Machine, { lease, ttlMs, order }: Omit<LeaseOrder, 'atMs'>): CommandResult {
  const found = machine.leases.find(lease);
  if (found === null || found.order < order) {
    if (found !== null) end(machine, lease);
    if (ttlMs > 0) machine.leases.extend(lease, { ttlMs, order }, machine.header.clusterMs);
  }
  return { kind: 'lease', ttlMs, isPassing: true } as CommandResult;
}
