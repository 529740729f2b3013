import type { SessionSettings } from '@skerry/api';
import { hasRule } from '../legacy/replay-rules.ts';
import { commandId, type CommandId } from '../retries/command-id.ts';
import { recordFeature, revisionsFeature } from '../upgrades/features.ts';
import { endLease, drainLeaseKeys } from './ending.ts';
import { orderNumberOf, type LeaseOrder } from './lease-order.ts';
import { sessionFields, type Lease } from './leases.ts';
import type { Machine, WriteDefinitions, ChangeDefinitions } from '../machine.ts';
import { count, optional, record, text } from '../encoding/record.ts';
import type { CommandResult } from '../result.ts';
import { promotionLayout, type Promotion } from '../offline/promotion.ts';

/**
 * Deletes the write of a lease that has ended, and no later write (`leases/exact-deletes.ts`). It merges like a promoted
 * delete, but needs no retry record and no writer of its own.
 */
export interface ExactDeleteCommand {
  readonly kind: 'exactDelete';
  /** The operation's dot is a placeholder for the next dot of the region's log. */
  readonly write: Promotion;
}

export const exactDeleteCommands: ChangeDefinitions<ExactDeleteCommand> = {
  exactDelete: {
    code: 122,
    fields: { write: promotionLayout },
    apply({ header, values, owns }, { write }) {
      if (header.reseeding !== null || !owns(write.key)) return;
      const dot = values.own.nextDot();
      values.own.useDot();
      values.promote({ ...write, op: { ...write.op, dot } });
    },
  },
};

export type LeaseCommand =
  | { readonly kind: 'leaseGrant'; readonly id: CommandId; readonly lease: string; readonly ttlMs: number }
  /** Grants a lease without a key. It needs the feature `revisions`. */
  | {
      readonly kind: 'leaseOpen';
      readonly id: CommandId;
      readonly lease: string;
      readonly ttlMs: number;
      readonly owner: string | null;
      readonly session: SessionSettings | null;
    }
  /** Deletes or releases some keys of a keyless lease, ahead of a revocation that has too many for one step. */
  | { readonly kind: 'leaseDrain'; readonly id: CommandId; readonly lease: string }
  | { readonly kind: 'leaseKeepAlive'; readonly id: CommandId; readonly lease: string }
  /** Ends the lease and deletes the keys that are attached to it. */
  | { readonly kind: 'leaseRevoke'; readonly id: CommandId; readonly lease: string };

export const leaseCommands: WriteDefinitions<LeaseCommand> = {
  leaseGrant: {
    code: 5,
    fields: { id: commandId, lease: text, ttlMs: count },
    answer(machine, { id, lease, ttlMs }) {
      const { leases: leaseTable, header } = machine;
      if (orderNumberOf(id) > 0) return applyLeaseOrder(machine, { lease, ttlMs, order: orderNumberOf(id) });
      if (leaseTable.find(lease) !== null) return { kind: 'error', code: 'LEASE_EXISTS' };
      const ordered = assignOrder(machine, { lease, ttlMs, isFound: true });
      leaseTable.extend(lease, { ttlMs, order: ordered?.order ?? 0 }, header.clusterMs);
      return ordered ?? { kind: 'lease', ttlMs };
    },
  },

  leaseOpen: {
    code: 91,
    fields: {
      id: commandId,
      lease: text,
      ttlMs: count,
      owner: optional(text),
      session: optional(record<SessionSettings>(sessionFields)),
    },
    answer(machine, { lease, ttlMs, owner, session: settings }) {
      const { leases: leaseTable, header } = machine;
      if (leaseTable.find(lease) !== null) return { kind: 'error', code: 'LEASE_EXISTS' };
      recordFeature(revisionsFeature, header);
      const session = settings && { ...settings, createIndex: leaseTable.raiseSessionIndex(header.history.revision) };
      const keyless = { owner, session };
      leaseTable.extend(lease, { ttlMs, order: 0, keyless }, header.clusterMs);
      return leaseResult(machine, { ttlMs, keyless });
    },
  },

  leaseDrain: {
    code: 92,
    fields: { id: commandId, lease: text },
    answer(machine, { lease }) {
      const found = machine.leases.find(lease);
      if (found !== null && found.keyless !== null) drainLeaseKeys(machine, lease, found);
      return { kind: 'applied', stamp: null };
    },
  },

  leaseKeepAlive: {
    code: 6,
    fields: { id: commandId, lease: text },
    answer(machine, { lease }) {
      const { leases: leaseTable, header } = machine;
      const found = leaseTable.find(lease);
      if (
        found === null ||
        (found.ttlMs === 0 && (found.keyless !== null || hasRule(header.clusterVersion, 'expiredLeasesStayEnded')))
      )
        return { kind: 'error', code: 'LEASE_NOT_FOUND' };
      leaseTable.extend(lease, found, header.clusterMs);
      return leaseResult(machine, found);
    },
  },

  leaseRevoke: {
    code: 7,
    fields: { id: commandId, lease: text },
    answer(machine, { id, lease }) {
      if (orderNumberOf(id) > 0) return applyLeaseOrder(machine, { lease, ttlMs: 0, order: orderNumberOf(id) });
      const found = machine.leases.find(lease);
      const isFound = found !== null;
      endLease(machine, lease);
      // Number the revocation even if the lease does not exist here. The node that had to forward an earlier revocation
      // to the other partitions may have crashed.
      const ordered = assignOrder(machine, { lease, ttlMs: 0, isFound });
      return (
        ordered ?? (isFound ? leaseResult(machine, { ...found, ttlMs: 0 }) : { kind: 'error', code: 'LEASE_NOT_FOUND' })
      );
    },
  },
};

type LeaseOrderResult = Extract<CommandResult, { kind: 'leaseOrder' }>;

export function leaseResult(
  { values: { history } }: Machine,
  { ttlMs, keyless }: Pick<Lease, 'ttlMs' | 'keyless'>,
): CommandResult {
  if (keyless === null) return { kind: 'lease', ttlMs };
  history.endRevision();
  return { kind: 'leaseAt', ttlMs, revision: history.meta.revision };
}

/**
 * Numbers a grant or revocation for forwarding (see `lease-order.ts`). Returns null if the partition never began to
 * split.
 */
function assignOrder(
  { header }: Machine,
  terms: Pick<LeaseOrderResult, 'lease' | 'ttlMs' | 'isFound'>,
): LeaseOrderResult | null {
  if (header.split.modulus === 0) return null;
  header.split = { ...header.split, leaseOrder: header.split.leaseOrder + 1 };
  return { kind: 'leaseOrder', ...terms, order: header.split.leaseOrder, atMs: header.clusterMs };
}

/**
 * Applies a grant or revocation that was forwarded from the initial partition. An older lease of the same name has
 * already ended there, so it ends here too. The result is not stored, because no retry needs it.
 */
function applyLeaseOrder(machine: Machine, { lease, ttlMs, order }: Omit<LeaseOrder, 'atMs'>): CommandResult {
  const found = machine.leases.find(lease);
  if (found === null || found.order < order) {
    endLease(machine, lease);
    if (ttlMs > 0) machine.leases.extend(lease, { ttlMs, order }, machine.header.clusterMs);
  }
  return { kind: 'lease', ttlMs, isPassing: true } as CommandResult;
}
