import type { Voters } from '@skerry/client';
import { pause } from '../../shared/base/pause.ts';
import { isTypedError } from '../../shared/base/typed-error.ts';
import { visible } from '../../shared/output/format.ts';
import type { Invocation } from '../../shared/invocation/command.ts';

const pollMs = 200;
/** How long a command waits for the voters to follow. The change continues in the background. */
const changeMsMax = 3_000;

export const forceWarning: string =
  'Warning: the voters were changed without a majority. Reads with regions may miss earlier writes with regions, and a ' +
  'global lock may have two holders, or a swap two winners.\n';

/** Returns null if the region has no quorum to confirm the voters. */
export async function votersOf({ db, terminal }: Invocation): Promise<Voters | null> {
  try {
    return await db.voters({ blocking: false, signal: terminal.interrupted });
  } catch (error) {
    if (isTypedError(error) && ['NO_LEADER', 'TIMEOUT'].includes(error.code)) return null;
    throw error;
  }
}

export function voterCell(voters: Voters | null, region: string): string {
  if (voters === null) return '?';
  const voter = voters.voters.find((one) => one.region === region);
  if (voter === undefined) return 'no';
  return voter.counts ? 'yes' : 'catching up';
}

/** A change of the voters that a command has asked for. */
export interface VoterChange {
  readonly region: string;
  /** Null means that the region's role decides, which may become known only once it has connected. */
  readonly voting: boolean | null;
  readonly waitMs?: number | undefined;
}

export interface VoterChangeResult {
  readonly voters: Voters;
  /** What is still missing, or null if the change is complete. */
  readonly missing: string | null;
}

/** Waits briefly for a region to join or leave the voters, and reports on standard error whether it did. */
export async function reportVoterChange(
  invocation: Invocation,
  change: VoterChange,
): Promise<VoterChangeResult | null> {
  const { db, terminal } = invocation;
  const endMs = db.runtime.nowMs() + (change.waitMs ?? changeMsMax);
  let result = await observe(invocation, change);
  while (result?.missing != null && db.runtime.nowMs() < endMs) {
    await pause(db.runtime, pollMs, terminal.interrupted);
    result = await observe(invocation, change);
  }
  if (result === null) return null;
  const { voters, missing } = result;
  const names = voters.voters.map((one) => one.region).join(', ');
  if (missing === null) terminal.err(`The voting regions are ${names} (version ${voters.version}).\n`);
  else {
    // A change that only waits for its turn needs no force.
    const force =
      change.voting === false && voters.waitsForTurn !== true
        ? ' If a majority is lost for good, repeat the command with --force.'
        : '';
    const reason = voters.pending === null ? '' : `: ${visible(voters.pending)}`;
    const isAdmitted = change.voting !== false && voters.voters.some(({ region }) => region === change.region);
    const state = isAdmitted
      ? 'The change of the voting regions is not complete'
      : 'The voting regions have not changed yet';
    terminal.err(`${state}${reason}. Skerry keeps trying; see skerry region ls.${force}\n`);
  }
  return result;
}

async function observe(invocation: Invocation, { region, voting }: VoterChange): Promise<VoterChangeResult | null> {
  const voters = await votersOf(invocation);
  if (voters === null) return null;
  // A sole region votes before it has recorded a set.
  if (voters.version === 0 && voters.pending !== null)
    return { voters, missing: 'the first voters are not agreed yet' };
  const voter = voters.voters.find((one) => one.region === region);
  if (!(voting ?? (await shouldVote(invocation, region))))
    return { voters, missing: voter === undefined ? null : `${region} still votes` };
  if (voter === undefined) return { voters, missing: `${region} does not vote yet` };
  return { voters, missing: voter.counts ? null : `${region} is catching up` };
}

async function shouldVote({ db, terminal }: Invocation, region: string): Promise<boolean> {
  const regions = await db.regions({ signal: terminal.interrupted });
  return regions.find((one) => one.region === region)?.nonVoting !== true;
}
