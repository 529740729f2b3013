import { statusesOf } from '../cluster.ts';
import {
  brokenPeerLinks,
  hasQuorum,
  isRunning,
  type NodeView,
  outOfServiceRole,
  type RegionView,
  spareVoters,
  toleratedFailures,
} from '../map.ts';
import { isServing, type Overview, regionsWithMajority } from '../overview.ts';
import { countText, shortListText } from '../text.ts';
import {
  downSince,
  faultStarts,
  type Finding,
  globalLockEffect,
  healStep,
  latest,
  majorityEffect,
  namesOf,
  sentences,
} from './finding.ts';

/** A disk write that has been pending for longer than this counts as stalled. */
const diskMsMax = 1_000;

/** Matches the ids of the nodes' warnings that mean failing calls or data at risk. */
const criticalWarning = /^(halted|diverged|conflicting|mismatch|other bytes|differing peers|full region)\b/;

/**
 * Returns the faults inside one region. A larger fault, such as a lost quorum, replaces the node failures that cause
 * it.
 */
export function regionFindings(region: RegionView, overview: Overview): Finding[] {
  if (region.state === 'down') return [regionDown(region, overview)];
  if (region.state === 'hidden' || region.state === 'connecting') return [];
  const others = [
    ...region.nodes.flatMap((node) => diskFindings(node, region)),
    ...unsynchronized(region),
    ...warnings(region),
  ];
  const failed = region.nodes.filter((node) => !isRunning(node));
  if (failed.length > 0 && spareVoters(region) < 0) return [quorumLost(region, failed, overview), ...others];
  const isStalled = region.nodes.some(isDiskStalled);
  return [
    ...(region.state === 'leaderless' && !isStalled ? [noLeader(region, overview)] : []),
    ...region.nodes.flatMap((node) => nodeFindings(node, region)),
    ...peerLinksDown(region),
    ...others,
  ];
}

function regionDown(region: RegionView, overview: Overview): Finding {
  const { name, nodes } = region;
  const survivors = overview.regions.filter(isServing);
  const everyNode = overview.regions.flatMap((each) => each.nodes);
  const force = overview.voting !== null && regionsWithMajority(overview).length === 0 ? ' --force' : '';
  return {
    id: `region-down ${name}`,
    severity: 'critical',
    // A region that is cut off from this browser and from the other regions looks exactly like a dead one.
    title: `Region ${name} is down or unreachable`,
    effect: sentences(
      survivors.length > 0 && `Its clients fail over to ${namesOf(survivors)}, unless they set \`failover: false\`.`,
      'Its regional locks stay held.',
      majorityEffect(overview),
      globalLockEffect(overview),
      unreplicatedEffect(region),
    ),
    nextStep: sentences(
      `Check whether the nodes of ${name} run. If they do, repair the network to it; otherwise start them.`,
      `If the region is lost for good, run \`skerry region evict ${name}${force}\` in another region; \`--dry-run\` shows what that loses.`,
    ),
    startedAtMs: downSince(nodes, faultStarts(everyNode, 'regionDown', name)),
    nodes: nodes.map(({ id }) => id),
  };
}

/** Uses the last report of the node that died last. Writes may have followed that report. */
function unreplicatedEffect({ nodes }: RegionView): string {
  const reports = nodes
    .toSorted((a, b) => (b.silentSinceMs ?? 0) - (a.silentSinceMs ?? 0))
    .map(({ status }) => status?.regions.flatMap(({ unconfirmed }) => unconfirmed?.writes ?? []) ?? []);
  const counts = reports.find((report) => report.length > 0);
  const count = counts === undefined ? 0 : Math.min(...counts);
  const number = count === 0 ? 'their number is unknown' : `it last reported ${countText(count, 'such write')}`;
  return `Writes that it had not replicated are missing until it returns; ${number}.`;
}

function withoutLeader({ name, partitions }: RegionView): string {
  const count = partitions.filter(({ leader }) => leader === null).length;
  const scope = count === 0 || count === partitions.length ? '' : ` for ${count} of ${partitions.length} partitions`;
  return `Consistent calls in ${name} wait or time out${scope}, and its clients do not fail over. Calls with \`consistent: false\` still work.`;
}

function quorumLost(region: RegionView, failed: readonly NodeView[], overview: Overview): Finding {
  const down = failed.filter(({ presence }) => presence === 'down');
  const unready = failed.find(({ presence }) => presence === 'up');
  const state = unready === undefined ? 'down' : down.length === 0 ? 'not ready' : 'down or not ready';
  return {
    id: `quorum ${region.name}`,
    severity: 'critical',
    title: `Region ${region.name} has lost its quorum: ${namesOf(failed)} ${failed.length === 1 ? 'is' : 'are'} ${state}`,
    effect: sentences(withoutLeader(region), majorityEffect(overview), globalLockEffect(overview)),
    nextStep: sentences(
      down.length > 0 && `Check the network to ${namesOf(down)}, and start each node that does not run.`,
      unready !== undefined && `${unready.name} reports: ${unready.status?.notReady}.`,
      'If disks are lost, follow “Disaster recovery” in the manual (docs/lost-disks.md).',
    ),
    startedAtMs: downSince(down, faultStarts(region.nodes, 'noQuorum')),
    // The nodes of a region that is starting are briefly not ready.
    mayBeTransient: down.length === 0,
    nodes: failed.map(({ id }) => id),
  };
}

function noLeader(region: RegionView, overview: Overview): Finding {
  const isInjected = statusesOf(region.nodes).some(({ cut }) => cut.length > 0);
  const halt = statusesOf(region.nodes)
    .flatMap(({ warnings: all = [] }) => all)
    .find(({ id }) => id?.startsWith('halted '));
  const usualStep = isInjected
    ? healStep
    : 'Enough nodes are running, so check that they can reach each other’s peer ports.';
  return {
    id: `no-leader ${region.name}`,
    severity: 'critical',
    title: `Region ${region.name} cannot elect a leader`,
    effect: sentences(withoutLeader(region), majorityEffect(overview), globalLockEffect(overview)),
    nextStep: halt?.todo ?? usualStep,
    startedAtMs: latest(faultStarts(region.nodes, 'noQuorum')),
    mayBeTransient: true,
  };
}

function toleranceEffect(region: RegionView): string {
  const count = toleratedFailures(region) ?? 0;
  return `${region.name} ${count === 0 ? 'cannot tolerate another failure' : `can tolerate ${countText(count, 'more failure')}`}.`;
}

function nodeFindings(node: NodeView, region: RegionView): Finding[] {
  const { id, name, presence, status } = node;
  const effect = `Its clients use the other nodes. ${toleranceEffect(region)}`;
  const common = { severity: 'warning', effect, startedAtMs: null, nodes: [id] } as const;
  if (presence === 'down') {
    const startedAtMs = downSince([node], faultStarts(region.nodes, 'nodeDown', name));
    return [
      {
        ...common,
        id: `down ${id}`,
        title: `Node ${name} is down`,
        nextStep: 'Check its log and the network to it, and start it if it does not run.',
        startedAtMs,
      },
    ];
  }
  if (presence !== 'up' || status === null) return [];
  if (status.stopping) {
    const nextStep = 'Wait. The node is transferring leadership and finishing its open requests.';
    return [{ ...common, id: `stopping ${id}`, title: `Node ${name} is shutting down`, nextStep }];
  }
  if (typeof status.notReady === 'string') {
    const nextStep = `The node reports: ${status.notReady}.`;
    return [{ ...common, id: `not-ready ${id}`, title: `Node ${name} is not ready`, nextStep, mayBeTransient: true }];
  }
  const hasOtherCause = isDiskStalled(node) || outOfServiceRole(status) !== null;
  return region.state === 'up' && !hasQuorum(status) && !hasOtherCause ? [partitioned(node, region)] : [];
}

function partitioned(node: NodeView, region: RegionView): Finding {
  const isInjected = statusesOf(region.nodes).some(
    ({ cut, node: name }) => cut.includes(node.name) || (name === node.name && cut.length > 0),
  );
  return {
    id: `partitioned ${node.id}`,
    severity: 'warning',
    title: `Node ${node.name} is partitioned from its region${isInjected ? ' by fault injection' : ''}`,
    effect: `The node serves only calls with \`consistent: false\`, and its reads become stale. ${toleranceEffect(region)}`,
    nextStep: isInjected ? healStep : `Check the network between ${node.name} and the peer ports of the other nodes.`,
    startedAtMs: latest(faultStarts([node], 'noQuorum')),
    mayBeTransient: !isInjected,
    nodes: [node.id],
  };
}

function peerLinksDown(region: RegionView): Finding[] {
  const pairs = brokenPeerLinks(region);
  if (pairs.length === 0) return [];
  const isInjected = statusesOf(pairs.flat()).some(({ cut }) => cut.length > 0);
  const names = shortListText(pairs.map(([a, b]) => `between ${a.name} and ${b.name}`));
  return [
    {
      id: `peer-links ${region.name}`,
      severity: 'warning',
      title: pairs.length === 1 ? `The link ${names} is down` : `The links ${names} are down`,
      effect: `Calls still work, but nodes without a link cannot elect each other if the leader fails. ${toleranceEffect(region)}`,
      nextStep: isInjected
        ? healStep
        : 'Check the network between the peer ports of these nodes. Their logs say why the connection fails.',
      startedAtMs: null,
      // A node that has just started is still connecting.
      mayBeTransient: !isInjected,
      nodes: [...new Set(pairs.flat().map(({ id }) => id))],
    },
  ];
}

function isDiskStalled({ presence, status }: NodeView): boolean {
  return presence === 'up' && (status?.storagePendingMs ?? 0) > diskMsMax;
}

function diskFindings(node: NodeView, region: RegionView): Finding[] {
  const { id, name, presence, status } = node;
  const common = { id: `disk ${id}`, severity: 'critical', nodes: [id] } as const;
  if (presence === 'up' && status?.storageFull === true) {
    // Only the node's warning says whether its reserve is used up too.
    const warning = status.warnings?.find((one) => one.id === `full disk ${name}`);
    return [
      {
        ...common,
        title: `The disk of ${name} is full`,
        effect:
          warning?.what ??
          'The node rejects writes that need space. Reads continue, and deletes and renewals do while its reserve lasts.',
        nextStep:
          warning?.todo ??
          'Find large prefixes with `skerry kv du` and delete keys, or enlarge the disk. The node then resumes automatically.',
        startedAtMs: latest(faultStarts([node], 'diskFull')),
      },
    ];
  }
  if (!isDiskStalled(node)) return [];
  return [
    {
      ...common,
      title: `The disk of ${name} is stalled`,
      effect: region.state === 'leaderless' ? withoutLeader(region) : 'Writes that need this node wait.',
      nextStep: 'Check the disk, and the other processes that use it.',
      startedAtMs: latest(faultStarts([node], 'diskStalled')),
    },
  ];
}

function unsynchronized({ name, isSynchronized }: RegionView): Finding[] {
  if (isSynchronized) return [];
  return [
    {
      id: `unsynchronized ${name}`,
      severity: 'critical',
      title: `Region ${name} started empty and has not synchronized`,
      effect: 'It refuses conditions, and consistent reads that find nothing. Its local reads can miss existing keys.',
      nextStep: `Restore its link to a region that has the data, and wait until it has caught up. If no other region has data, run \`skerry region declare-first\` in ${name}.`,
      startedAtMs: null,
      mayBeTransient: true,
    },
  ];
}

/** Every node of a region reports the same warnings about partition placement. A link error belongs to the finding about NATS. */
function warnings({ name, nodes }: RegionView): Finding[] {
  const reported = new Map(
    statusesOf(nodes)
      .flatMap(({ warnings: all = [], linkError }) =>
        all.filter(({ what }) => linkError == null || !what.includes(linkError)),
      )
      // One finding about the links covers the clocks of all regions.
      .filter(({ id }) => id !== 'region clocks')
      // A full disk has its own finding.
      .filter(({ id }) => id?.startsWith('full disk ') !== true)
      .map((warning) => [warning.id ?? warning.what, warning]),
  );
  return Array.from(reported, ([id, { title, what, todo }]) => ({
    id: `placement ${name} ${id}`,
    severity: criticalWarning.test(id) ? 'critical' : 'warning',
    title: title ?? `Partition placement in ${name} needs attention`,
    effect: what,
    nextStep: todo,
    startedAtMs: null,
  }));
}
