import { commandId, type CommandId } from '../retries/command-id.ts';
import { writtenMsOf } from './leases.ts';
import type { Machine, WriteDefinitions } from '../machine.ts';
import { count, list, type Field } from '../encoding/record.ts';
import type { CommandResult } from '../result.ts';
import { leaseResult } from './commands.ts';

export interface Renewal {
  readonly lease: string;
  /**
   * The cluster time of the state from which a node has authorized the renewal without a consistent read, or 0. A lease
   * that was written since may belong to another caller, and is not renewed (I17).
   */
  readonly authorizedAtMs: number;
}

/** The renewals that one node has collected, under an ID of that node. */
export interface RenewalsCommand {
  readonly kind: 'leaseRenewals';
  readonly id: CommandId;
  /** How much longer the leader may hold the command. It does not affect the state. */
  readonly waitMs: number;
  /** The leader has begun to remove the leases that expired by this cluster time, or it is 0. */
  readonly endedByMs: number;
  readonly renewals: readonly Renewal[];
}

/** Has the result of each renewal. It is not stored, because a node that misses it can renew the leases again. */
export type RenewalsResult = Extract<CommandResult, { readonly kind: 'lease' }> & {
  readonly isPassing: true;
  readonly ofRenewals: readonly CommandResult[];
};

const renewalLayout: Field<Renewal> = {
  write: (w, { lease, authorizedAtMs }) => w.text(lease).varint(authorizedAtMs),
  read: (r) => ({ lease: r.text(), authorizedAtMs: r.varint() }),
};

const ended: CommandResult = { kind: 'error', code: 'LEASE_NOT_FOUND' };

export const renewalCommands: WriteDefinitions<RenewalsCommand> = {
  leaseRenewals: {
    code: 93,
    fields: { id: commandId, waitMs: count, endedByMs: count, renewals: list(renewalLayout) },
    answer(machine, { renewals, endedByMs }): RenewalsResult {
      const ofRenewals = renewals.map((renewal) => renew(machine, renewal, endedByMs));
      machine.leases.stageRenewals();
      return { kind: 'lease', ttlMs: 0, isPassing: true, ofRenewals };
    },
  },
};

function renew(machine: Machine, { lease, authorizedAtMs }: Renewal, endedByMs: number): CommandResult {
  const { leases, header } = machine;
  const record = leases.recordOf(lease);
  if (record === null || record.ttlMs === 0) return ended;
  if (authorizedAtMs > 0 && writtenMsOf(record) >= authorizedAtMs) return { kind: 'notApplied' };
  if (endedByMs > 0) {
    const { expiresMs } = leases.find(lease) ?? record;
    if (expiresMs <= endedByMs) {
      // The holder learns that the lease has ended, so the next leader must not renew it either.
      leases.extend(lease, { ...record, ttlMs: 0 }, expiresMs);
      return ended;
    }
  }
  leases.renew(lease, record, header.clusterMs);
  return leaseResult(machine, record);
}
