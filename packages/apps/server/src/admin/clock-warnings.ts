import type { ClockStatus } from '@skerry/replica';
import type { Warning } from '@skerry/node';

/** Timestamps that are ahead by less are back to normal before an operator could act. The alert has the same limit. */
const stampsAheadMsMax = 60_000;

/** The texts change with the time, so `id` tells the console that an incident is still the same. */
type ClockWarning = Warning & { readonly id: string; readonly title: string };

export function clockWarnings(node: string, { nowMs, stampsAheadMs, jump }: ClockStatus): ClockWarning[] {
  const warnings: ClockWarning[] = [];
  if (jump !== null)
    warnings.push({
      id: `clock jump ${node}`,
      title: 'A clock has jumped',
      what:
        `The clock of ${node} has jumped ahead by ${Math.round(jump.byMs / 1_000)} s. ` +
        `The node ignores the jump for up to ${Math.ceil(jump.leftMs / 60_000)} more minutes.`,
      todo: 'If the new time is wrong, correct the clock before you restart the node. If it is right, wait, or restart the node.',
    });
  if (stampsAheadMs > stampsAheadMsMax) {
    // The nodes of a region then report the same text, which `skerry status` prints once.
    const minute = `${new Date(Math.round(nowMs + stampsAheadMs)).toISOString().slice(0, -8)}Z`;
    warnings.push({
      id: 'timestamps ahead',
      title: 'Timestamps are in the future',
      what:
        `Timestamps are in the future, at ${minute}, because a clock is or was wrong. Until then, the later of two ` +
        'concurrent writes can lose, rollout gates find no data, and unattended rollouts do not expire.',
      todo: 'Correct all clocks. Then wait until that time, or reset the timestamps: see docs/operations.md#skerrytimestampsahead.',
    });
  }
  return warnings;
}
