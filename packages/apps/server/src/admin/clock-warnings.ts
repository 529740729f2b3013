import type { ClockStatus, RegionStatus } from '@skerry/replica';
import type { Warning } from '@skerry/node';

/** Timestamps that are ahead by less are back to normal before an operator could act. The alert has the same limit. */
const stampsAheadMsMax = 60_000;

/** This is well above the error of the measurement, which can reach half a second. The alert has the same limit. */
const regionOffsetMsMax = 5_000;

/** An operator confirms a date, so this only has to catch a clock that is far off. */
const confirmedOffsetMsMax = 3_600_000;

/** The texts change with the time, so `id` tells the console that an incident is still the same. */
type ClockWarning = Warning & { readonly id: string; readonly title: string };

export function clockWarnings(
  { node, region }: { readonly node: string; readonly region: string },
  { nowMs, stampMs, isInDoubt, stampsAheadMs, jump }: ClockStatus,
): ClockWarning[] {
  const warnings: ClockWarning[] = [];
  if (isInDoubt)
    warnings.push({
      id: 'clock in doubt',
      title: `The clock of ${region} is not confirmed`,
      what:
        `The clock of ${region} shows ${dayOf(nowMs)}, but no other region has confirmed a date after ${dayOf(stampMs)}. ` +
        'The region keeps its timestamps at that date, so its writes lose against concurrent ones, and it deletes no expired value.',
      todo: `If the clock is wrong, correct it. If it is right, restore a link to another region, or run \`skerry region confirm-clock\` in ${region}.`,
    });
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

function dayOf(ms: number): string {
  return new Date(ms).toISOString().slice(0, -14);
}

/** Why an operator whose own clock shows `timeMs` cannot confirm the node's clock, or null. */
export function confirmationProblem({ nowMs }: Pick<ClockStatus, 'nowMs'>, timeMs: number): string | null {
  if (Math.abs(nowMs - timeMs) <= confirmedOffsetMsMax) return null;
  const [node, caller] = [nowMs, timeMs].map((ms) => new Date(ms).toISOString());
  return `the region's clock shows ${node}, but the caller's shows ${caller}; correct the wrong clock`;
}

/** A region whose nodes all start with the same wrong time can detect that only from the clocks of other regions. */
export function regionClockWarnings(
  own: string,
  regions: readonly Pick<RegionStatus, 'region' | 'state' | 'clockOffsetMs'>[],
): ClockWarning[] {
  const others = regions.flatMap(({ region, state, clockOffsetMs }) =>
    state === 'evicted' || region === own || clockOffsetMs === null ? [] : [{ region, offsetMs: clockOffsetMs }],
  );
  const clocks = [{ region: own, offsetMs: 0 }, ...others];
  const differingFrom = (ms: number): typeof clocks =>
    clocks.filter(({ offsetMs }) => Math.abs(offsetMs - ms) > regionOffsetMsMax);
  // If most clocks agree, the others are the wrong ones.
  const rightMs = clocks.find(({ offsetMs }) => 2 * differingFrom(offsetMs).length < clocks.length)?.offsetMs;
  const wrong = differingFrom(rightMs ?? 0);
  if (wrong.length === 0) return [];
  const differences =
    rightMs === undefined
      ? `The clock of ${own} is ${offsetsText(wrong)}.`
      : wrong
          .map(({ region, offsetMs }) => `The clock of ${region} is ${leadText(offsetMs - rightMs)} most regions.`)
          .join(' ');
  const culprit = rightMs === undefined ? 'wrong clock' : `clock of ${wrong.map(({ region }) => region).join(', ')}`;
  return [
    {
      id: 'region clocks',
      title: 'The clocks of regions differ',
      what: `${differences} Unless it reaches two other regions, a region checks and sets deadlines by its own clock, and can hide keys early.`,
      todo: `Correct the ${culprit}. Hidden keys then return, but the deadlines that the region has set meanwhile stay wrong: see docs/operations.md#skerryregionclock.`,
    },
  ];
}

/** How this region's clock differs from the given ones. */
function offsetsText(others: readonly { readonly region: string; readonly offsetMs: number }[]): string {
  const regionsByLead = new Map<string, string[]>();
  for (const { region, offsetMs } of others) {
    const lead = leadText(-offsetMs);
    regionsByLead.set(lead, [...(regionsByLead.get(lead) ?? []), region]);
  }
  return Array.from(regionsByLead, ([lead, names]) => `${lead} ${names.join(', ')}`).join(', and ');
}

function leadText(ms: number): string {
  return `${roundedDuration(Math.abs(ms))} ${ms > 0 ? 'ahead of' : 'behind'}`;
}

/** Rounding lets the nodes of a region report the same text. */
function roundedDuration(ms: number): string {
  if (ms >= 2 * 86_400_000) return `${Math.round(ms / 86_400_000)} days`;
  if (ms >= 2 * 3_600_000) return `${Math.round(ms / 3_600_000)} hours`;
  return ms >= 120_000 ? `${Math.round(ms / 60_000)} minutes` : `${Math.round(ms / 1_000)} s`;
}
