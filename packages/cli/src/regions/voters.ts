import { setTimeout as delay } from 'node:timers/promises';
import type { Voters } from '@skerry/client';
import type { Session } from '../command.ts';
import { isTypedError } from '../exit-code.ts';
import { visible } from '../output.ts';

const pollMs = 200;
/** How long `region add` and `region evict` wait for the voters to follow. The change continues in the background. */
const changeMsMax = 3_000;

export const forceWarning: string =
  'Warning: the voters were changed without a majority. Reads with regions may miss earlier writes with regions, and a ' +
  'global lock may have two holders.\n';

/** Returns null if the node runs 0.2, or if its region has no quorum to confirm the voters. */
export async function votersOf({ db, terminal }: Session): Promise<Voters | null> {
  try {
    return await db.votingRegions({ blocking: false, signal: terminal.interrupted });
  } catch (error) {
    if (isTypedError(error) && ['UNKNOWN_OPERATION', 'NO_LEADER', 'TIMEOUT'].includes(error.code)) return null;
    throw error;
  }
}

export function voterCell(voters: Voters | null, region: string): string {
  if (voters === null) return '?';
  const voter = voters.voters.find((one) => one.region === region);
  if (voter === undefined) return 'no';
  return voter.counts ? 'yes' : 'catching up';
}

/** Waits briefly for a region to join or leave the voters, and reports on standard error whether it did. */
export async function reportVoterChange(session: Session, region: string, isVoting: boolean): Promise<Voters | null> {
  const { terminal } = session;
  const isDone = ({ version, voters }: Voters): boolean =>
    version > 0 && voters.some((one) => one.region === region) === isVoting;
  const endMs = performance.now() + changeMsMax;
  let voters = await votersOf(session);
  while (voters !== null && !isDone(voters) && performance.now() < endMs) {
    await delay(pollMs, undefined, { signal: terminal.interrupted });
    voters = await votersOf(session);
  }
  if (voters === null) return null;
  const names = voters.voters.map((one) => one.region).join(', ');
  if (isDone(voters)) terminal.err(`The voting regions are now ${names} (version ${voters.version}).\n`);
  else {
    const force = isVoting ? '' : ' If a majority is lost for good, repeat the command with --force.';
    const reason = voters.pending === null ? '' : `: ${visible(voters.pending)}`;
    terminal.err(
      `The voting regions have not changed yet${reason}. Skerry keeps trying; see skerry region ls.${force}\n`,
    );
  }
  return voters;
}
