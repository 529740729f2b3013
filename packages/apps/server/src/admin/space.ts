import type { Warning } from '@skerry/node';
import type { Retained, RetentionKind, SpaceStatus } from '@skerry/replica';

/** The texts contain sizes, so `id` tells the console that it is still the same incident. */
type SpaceWarning = Warning & { readonly id: string; readonly title: string };

interface Place {
  readonly node: string;
  readonly region: string;
}

const runbook = 'docs/operations.md#skerrydiskfull';
const mebibyte = 1_024 * 1_024;
/** Ending a smaller retention would not help, except for the history, which grows with every delete. */
const namedBytesMin = mebibyte;

const retentions: Readonly<Record<RetentionKind, { readonly name: string; readonly todo: string }>> = {
  history: {
    name: 'The history',
    todo: 'Before you delete keys, run `skerry history disable` in this region, which erases it, or lower limits.historyBytesMax and send SIGHUP.',
  },
  regionLogs: {
    name: 'The log for other regions',
    todo: 'Lower limits.regionLogBytesMax and send SIGHUP; a lagging region then catches up by anti-entropy.',
  },
  raftLog: {
    name: 'The Raft log',
    todo: 'It shrinks by itself.',
  },
  tombstones: {
    name: 'The index of tombstones',
    todo: 'They end after timing.tombstoneKeepMs, once all regions have caught up. Lower that setting and restart the nodes, and run `skerry region evict` for a lost region.',
  },
  expiredValues: {
    name: 'Expired data',
    todo: 'It is kept for timing.tombstoneKeepMs. Run `skerry kv del PREFIX --prefix` to delete it now.',
  },
  ledger: { name: 'The conflict ledger', todo: 'Lower limits.ledgerCountMax and send SIGHUP.' },
  idempotency: {
    name: 'The store of results for Idempotency-Key',
    todo: 'The results expire by themselves; limits.idempotencyBytesMax limits them.',
  },
  pendingWrites: { name: 'The queue of quorum-less writes', todo: 'Restore the quorum, which then commits them.' },
};

/** Why the node refuses writes for lack of space, or null if it does not. */
export function spaceProblem({ node, region }: Place, { disk, fullNodes }: SpaceStatus): string | null {
  if (disk === 'stalled') return `The disk of ${node} is full, and its reserve is used up, so the node stores nothing.`;
  if (fullNodes.length > 0)
    return `Region ${region} has no space on ${fullNodes.join(', ')}. It accepts only deletes and renewals, and takes only removals from other regions.`;
  return disk === 'reserve' ? `The disk of ${node} is full, so the node accepts only deletes and renewals.` : null;
}

export function spaceWarnings(place: Place, status: SpaceStatus): SpaceWarning[] {
  const what = spaceProblem(place, status);
  if (what === null) return status.catchingUp.length === 0 ? [] : [catchUpWarning(place)];
  const isStalled = status.disk === 'stalled';
  const todo = isStalled
    ? `Enlarge the disk or delete other files on it, or rebuild the node: see docs/operations.md#skerrydiskexhausted.`
    : `Find the largest prefixes with \`skerry kv du\`, and delete keys in any region, or enlarge the disk: see ${runbook}.`;
  const isRegion = !isStalled && status.fullNodes.length > 0;
  const title = isRegion ? `Region ${place.region} is full` : `${place.node} has no space`;
  const large = (status.retained ?? []).filter(
    ({ kind, bytes, isLowerBound }) => kind === 'history' || isLowerBound || bytes >= namedBytesMin,
  );
  return [
    { id: isRegion ? 'full region' : `full disk ${place.node}`, title, what, todo },
    ...large.map((retained) => retentionWarning(place, retained, status)),
  ];
}

function retentionWarning({ node }: Place, retained: Retained, status: SpaceStatus): SpaceWarning {
  const { kind, bytes, isLowerBound } = retained;
  const { name, todo } = retentions[kind];
  const size = `${isLowerBound ? 'at least ' : ''}${(Math.floor((10 * bytes) / mebibyte) / 10).toFixed(1)} MiB`;
  const { cause = '', remedy = '' } = circumstancesOf(kind, status);
  return {
    id: `retained ${kind} ${node}`,
    title: `Retention holds space on ${node}`,
    what: `${name} holds ${size} on ${node}${cause}.`,
    todo: `${todo}${remedy}`,
  };
}

/** What to append to the description and to the advice for a retention. */
function circumstancesOf(
  kind: RetentionKind,
  { laggingRegions, hasPeers }: SpaceStatus,
): { readonly cause?: string; readonly remedy?: string } {
  if (kind === 'history') return { cause: ', but deleted values move into it, so a delete may free no space' };
  if (kind === 'raftLog' && hasPeers)
    return { remedy: ' If a follower stays behind and holds it back, replace that node.' };
  if (kind === 'regionLogs' && laggingRegions.length > 0)
    return {
      cause: `, and waits for ${laggingRegions.join(', ')}`,
      remedy: ' For a lost region, run `skerry region evict REGION`.',
    };
  return {};
}

function catchUpWarning({ region }: Place): SpaceWarning {
  return {
    id: 'catching up after a full disk',
    title: `Region ${region} is catching up`,
    what: `Region ${region} has space again, and is catching up by anti-entropy.`,
    todo: 'Wait until `skerry region ls` shows no lag.',
  };
}
