import { setTimeout as delay } from 'node:timers/promises';
import type { VotingRegions } from '@skerry/diagnosis';
import { request } from '@skerry/sockets';
import { CliError } from '@skerry/processes';
import type { Credentials } from '../../shared/cluster/credentials.ts';
import type { DevNodeState, DevState } from '../../shared/cluster/dev-state.ts';

/** The part of a node's `/status` that is used here. */
export interface NodeAnswer {
  /** Why the node is not serving yet. */
  readonly notReady: string | null;
  readonly connectedPeers: readonly string[];
  /** The peers (`cut`) and regions (`cutRegions`) that the node rejects because of an injected fault. */
  readonly cut: readonly string[];
  readonly cutRegions: readonly string[];
  readonly links: readonly { readonly region: string; readonly up: boolean }[];
  readonly votingRegions: VotingRegions | null;
  readonly partitions: readonly {
    readonly leader: string | null;
    readonly quorum: boolean;
    readonly learners: readonly string[];
  }[];
}

export type Answers = ReadonlyMap<string, NodeAnswer | null>;

/**
 * Returns why the node `name` has not recovered yet, or null if it has. Nodes and links that were deliberately killed,
 * paused or partitioned are not waited for. `answers` has the status of every running node.
 */
export function recoveryProblem(state: DevState, name: string, answers: Answers): string | null {
  const region = state.regions.find(({ nodes }) => nodes.some((node) => node.name === name));
  const own = answers.get(name);
  if (region === undefined || own === undefined) return null;
  if (own === null) return `${name} is not responding`;
  if (own.notReady !== null) return `${name} is not ready: ${own.notReady}`;
  const others = region.nodes.filter((node) => node.name !== name && isRunning(node));
  const inReach = others.filter((other) => !isCut(answers, [name, other.name]));
  const away = inReach.find((other) => !own.connectedPeers.includes(other.name));
  if (away !== undefined) return `${name} is not connected to ${away.name}`;
  const isMajority = (inReach.length + 1) * 2 > region.nodes.length;
  if (isMajority && !own.partitions.every(({ leader, quorum }) => leader !== null && quorum))
    return `${name} has no leader`;
  // A rebuilding node remains a learner until it has all data.
  if (own.partitions.some(({ learners }) => learners.includes(name))) return `${name} is not a voter yet`;
  const down = own.links.find((link) => !link.up && isRegionInReach(state, { name, region: link.region }, answers));
  return down === undefined ? null : `${name} has no link to ${down.region}`;
}

/**
 * Returns a problem while the region of the rebuilt node `name` is a voter that does not count, because the loss of another region
 * could then end the majority for good. Returns null if too few of the other voters are working to admit it.
 */
export function voteProblem(state: DevState, name: string, answers: Answers): string | null {
  const home = state.regions.find(({ nodes }) => nodes.some((node) => node.name === name))?.name ?? '';
  const views = state.regions.flatMap(({ name: region, nodes }) => {
    const answer = nodes
      .map((node) => answers.get(node.name))
      .find((one) => one?.partitions.every(({ quorum }) => quorum));
    return answer == null ? [] : { region, cutRegions: answer.cutRegions, voters: answer.votingRegions?.voters ?? [] };
  });
  // Each region is asked about itself, because the others can still remember its old disks.
  const working = views.filter(({ region, voters }) => voters.some((voter) => voter.counts && voter.region === region));
  const own = views.find(({ region }) => region === home);
  if (own === undefined || working.includes(own)) return null;
  const linkedTo = (one: typeof own, among: typeof views): typeof views =>
    among.filter(({ region, cutRegions }) => !cutRegions.includes(one.region) && !one.cutRegions.includes(region));
  const reachable = linkedTo(own, working);
  const canAdmit = reachable.some((one) => {
    // Of two voters, one admits the other alone.
    const isEnough = one.voters.length === 2 || 2 * linkedTo(one, reachable).length > one.voters.length;
    return isEnough && one.voters.some(({ region }) => region === home);
  });
  return canAdmit ? `${home} does not vote again yet` : null;
}

function isRegionInReach(
  state: DevState,
  { name, region }: { readonly name: string; readonly region: string },
  answers: Answers,
): boolean {
  const home = state.regions.find(({ nodes }) => nodes.some((node) => node.name === name))?.name ?? '';
  const nodes = state.regions.find((each) => each.name === region)?.nodes.filter(isRunning) ?? [];
  if (answers.get(name)?.cutRegions.includes(region) === true) return false;
  return nodes.some((node) => answers.get(node.name)?.cutRegions.includes(home) === false);
}

/** Checks both sides, because a restarted node forgets the cut. */
function isCut(answers: Answers, [a, b]: readonly [string, string]): boolean {
  return answers.get(a)?.cut.includes(b) === true || answers.get(b)?.cut.includes(a) === true;
}

export function isRunning({ state }: DevNodeState): boolean {
  return state === 'running';
}

function isCrashed({ state }: DevNodeState): boolean {
  return state === 'crashed';
}

const pollIntervalMs = 50;
const answerTimeoutMs = 2_000;

export interface SettledOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly credentials?: Credentials | undefined;
  /** Also waits until the regions of the nodes vote again. */
  readonly isRebuild: boolean;
  readonly onMissing: (missing: string) => void;
}

/**
 * Resolves to null once all of `names` have recovered, or to the remaining problem on timeout. Throws if one of them
 * crashes.
 */
export async function untilSettled(
  readState: () => DevState | null,
  names: readonly string[],
  { timeoutMs, signal, credentials, isRebuild, onMissing }: SettledOptions,
): Promise<string | null> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const state = readState();
    if (state === null) return 'the dev cluster has stopped';
    const crashed = state.regions
      .flatMap(({ nodes }) => nodes)
      .find((node) => isCrashed(node) && names.includes(node.name));
    if (crashed !== undefined) throw new CliError(`${crashed.name} exited unexpectedly; its log is ${crashed.log}`);
    const answers = await fetchAllStatuses(state, credentials);
    const problemOf = (name: string): string | null =>
      recoveryProblem(state, name, answers) ?? (isRebuild ? voteProblem(state, name, answers) : null);
    const missing = names.map(problemOf).find((each) => each !== null) ?? null;
    if (missing === null || performance.now() > untilMs) return missing;
    onMissing(missing);
    await delay(pollIntervalMs, undefined, { signal });
  }
}

async function fetchAllStatuses(state: DevState, credentials: Credentials | undefined): Promise<Answers> {
  const running = state.regions.flatMap(({ nodes }) => nodes.filter(isRunning));
  return new Map(await Promise.all(running.map(async (node) => [node.name, await ask(node, credentials)] as const)));
}

async function ask({ admin }: DevNodeState, credentials: Credentials | undefined): Promise<NodeAnswer | null> {
  try {
    const response = await request(`${admin}/status`, { ...credentials, signal: AbortSignal.timeout(answerTimeoutMs) });
    return (await response.json()) as NodeAnswer;
  } catch {
    return null;
  }
}
