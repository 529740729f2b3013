import type { ReplicaId } from '@skerry/base';
import { deleteExpired, publishExpiries, type DeletionBounds, type SweepLimits } from './expired-values.ts';
import type { ChangeDefinitions } from '../machine.ts';
import { count, list, record, replica, uint48 } from '../encoding/record.ts';

/** The leader's commands for values with a deadline (`expiry/deadline-sweep.ts`). */
export type DeadlineCommand =
  | { readonly kind: 'publishExpiries'; readonly limits: SweepLimits }
  /** Lowers the committed time to that of the entry, after a clock was corrected. */
  | { readonly kind: 'correctTime' }
  /** `logs` names the regions' logs from whose reports `bounds` was computed. The command is ignored if they have changed. */
  | {
      readonly kind: 'deleteExpired';
      readonly logs: readonly ReplicaId[];
      readonly bounds: DeletionBounds;
      readonly limits: SweepLimits;
    };

const limitsLayout = record<SweepLimits>({ countMax: count, bytesMax: count });

export const deadlineCommands: ChangeDefinitions<DeadlineCommand> = {
  publishExpiries: {
    code: 51,
    fields: { limits: limitsLayout },
    apply: (machine, { limits }) => publishExpiries(machine, limits),
  },
  correctTime: {
    code: 52,
    fields: {},
    apply({ values }) {
      values.expiry.correctTime();
      values.records.expiredRanges.clear();
    },
  },
  deleteExpired: {
    code: 53,
    fields: {
      logs: list(replica),
      bounds: record<DeletionBounds>({ hiddenUntilMs: uint48, passedMs: uint48 }),
      limits: limitsLayout,
    },
    apply(machine, { logs, bounds, limits }) {
      if (logs.join() === machine.regions.reportedLogs().join()) deleteExpired(machine, bounds, limits);
    },
  },
};
