import type { ClockStatus, RegionStatus } from '@skerry/replica';
import type { Warning } from '@skerry/node';

/** Timestamps that are ahead by less are back to normal before an operator could act. The alert has the same limit. */
const stampsAheadMsMax = 60_000;

/** This is well above the error of the measurement, which can reach half a second. The alert has the same limit. */
const regionOffsetMsMax = 5_000;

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
        'concurrent writes can lose, rollout gates find no data, and unattended rollouts do not expire. Keys that ' +
        'got a deadline from the wrong clock expire that much later.',
      todo: 'Correct all clocks. Then wait until that time, or reset the timestamps: see docs/operations.md#skerrytimestampsahead.',
    });
  }
  return warnings;
}

/** A region whose nodes all start with the same wrong time can detect that only from the clocks of other regions. */
export function regionClockWarnings(
  own: string,
  regions: readonly Pick<RegionStatus, 'region' | 'state' | 'clockOffsetMs'>[],
): ClockWarning[] {
  const regionsByOffset = new Map<string, string[]>();
  for (const { region, state, clockOffsetMs } of regions) {
    if (state === 'evicted' || clockOffsetMs === null || Math.abs(clockOffsetMs) <= regionOffsetMsMax) continue;
    const offset = `${roundedDuration(Math.abs(clockOffsetMs))} ${clockOffsetMs > 0 ? 'behind' : 'ahead of'}`;
    regionsByOffset.set(offset, [...(regionsByOffset.get(offset) ?? []), region]);
  }
  if (regionsByOffset.size === 0) return [];
  const offsets = Array.from(regionsByOffset, ([offset, names]) => `${offset} ${names.join(', ')}`);
  return [
    {
      id: 'region clocks',
      title: 'The clocks of regions differ',
      what:
        `The clock of ${own} is ${offsets.join(', and ')}. A region whose clock is ahead hides keys before their ` +
        'deadlines, and the deadlines that it sets are too late.',
      todo: 'Correct the wrong clock. Hidden keys then return, unless they were written there: see docs/operations.md#skerryregionclock.',
    },
  ];
}

/** Rounding lets the nodes of a region report the same text. */
function roundedDuration(ms: number): string {
  if (ms >= 2 * 86_400_000) return `${Math.round(ms / 86_400_000)} days`;
  if (ms >= 2 * 3_600_000) return `${Math.round(ms / 3_600_000)} hours`;
  return ms >= 120_000 ? `${Math.round(ms / 60_000)} minutes` : `${Math.round(ms / 1_000)} s`;
}
