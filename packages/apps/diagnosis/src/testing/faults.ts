import { type Cluster, emptyCluster, told } from '../cluster.ts';
import type { NodeEvent, NodeStatus, RegionStatus } from '../status.ts';
import { clusterOf, nodesOf, partitionOf, regionNameOf, type Shape, silence, statusOf } from './statuses.ts';

/** Faults of a cluster. {@link clusterWith} derives what each node then reports. */
export interface Faults {
  readonly dead?: readonly string[];
  /** Running nodes that cannot reach their peers. */
  readonly isolated?: readonly string[];
  /** Pairs of followers without a connection, such as `a-2 a-3`. */
  readonly cutPeers?: readonly string[];
  /** Running nodes that only the browser cannot reach. */
  readonly hidden?: readonly string[];
  /** Pairs of regions, such as `a b`. */
  readonly cutLinks?: readonly string[];
  /** Pairs of regions whose link is down, with the region that relays their traffic. */
  readonly relays?: Readonly<Record<string, string>>;
  /** How long a write has been unconfirmed, by source and destination, such as `a b`. */
  readonly lagMs?: Readonly<Record<string, number>>;
  readonly evicted?: readonly string[];
  /** The NATS server of each region. Without it, the links are direct. */
  readonly nats?: Readonly<Record<string, string>>;
  readonly deadNats?: readonly string[];
  /** The writes that no unreachable region has confirmed. */
  readonly backlog?: number;
  readonly events?: Readonly<Record<string, readonly NodeEvent[]>>;
  readonly change?: Readonly<Record<string, Partial<NodeStatus>>>;
  /** The page was opened after the faults began. */
  readonly isOpenedLate?: boolean;
}

export function clusterWith(shape: Shape, faults: Faults): Cluster {
  const { dead = [], hidden = [], events = {}, change = {} } = faults;
  const silent = [...dead, ...hidden];
  const report = (cluster: Cluster, node: string): Cluster => {
    const status = { ...statusWith(shape, node, faults), ...change[node] };
    return told(cluster, { kind: 'answered', status, isHost: cluster.host === null, events: events[node] ?? [] });
  };
  const before = faults.isOpenedLate === true ? emptyCluster : silence(clusterOf(shape), ...silent);
  const responding = nodesOf(shape).filter((node) => !silent.includes(node));
  return silence(responding.reduce(report, before), ...silent);
}

export function statusWith(shape: Shape, node: string, faults: Faults): NodeStatus {
  const { dead = [], isolated = [], cutLinks = [], evicted = [], nats, deadNats = [], backlog = 0 } = faults;
  const own = regionNameOf(node);
  const membersOf = (region: string): string[] => nodesOf({ [region]: shape[region] ?? 0 });
  const quorumOf = (region: string): string[] => {
    const connected = membersOf(region).filter((name) => !dead.includes(name) && !isolated.includes(name));
    return connected.length * 2 > membersOf(region).length ? connected : [];
  };
  const hasNats = (region: string): boolean => !deadNats.includes(nats?.[region] ?? '');
  const quorum = quorumOf(own).includes(node);
  const leader = quorum ? (quorumOf(own)[0] ?? null) : null;
  const view = (report: RegionStatus): RegionStatus => {
    const { region } = report;
    if (region === own) return report;
    const isCut = cutLinks.includes([own, region].toSorted().join(' '));
    const isUp = quorum && quorumOf(region).length > 0 && hasNats(own) && hasNats(region) && !isCut;
    const writes = quorum && !evicted.includes(region) ? (isUp ? 0 : backlog) : null;
    const state = evicted.includes(region) ? 'evicted' : isUp ? 'up' : 'down';
    const relay = faults.relays?.[[own, region].toSorted().join(' ')];
    const lagMs = faults.lagMs?.[`${own} ${region}`];
    return {
      ...report,
      state,
      ...(state === 'up' && relay !== undefined && { indirect: { via: [relay] } }),
      unconfirmed:
        lagMs === undefined
          ? { writes, oldestMs: writes === null ? null : writes * 1_000 }
          : { writes: 40, oldestMs: lagMs },
    };
  };
  const linkError = hasNats(own) ? null : `cannot connect to ${nats?.[own]}: connection refused`;
  const healthy = statusOf(shape, node);
  return {
    ...healthy,
    connectedPeers: healthy.connectedPeers.filter(
      (peer) =>
        !dead.includes(peer) &&
        !isolated.includes(peer) &&
        !isolated.includes(node) &&
        faults.cutPeers?.includes([node, peer].toSorted().join(' ')) !== true,
    ),
    partitions: [partitionOf(node, membersOf(own), { leader, quorum, role: leader === node ? 'leader' : 'follower' })],
    regions: healthy.regions.map(view),
    linkError,
    warnings: linkError === null ? [] : [{ what: `Link error: ${linkError}.`, todo: 'Check NATS.' }],
    link: nats === undefined ? 'direct' : 'nats',
    nats: nats === undefined ? null : { servers: [nats[own] ?? ''], connected: hasNats(own) },
  };
}
