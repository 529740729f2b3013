import {
  durationText,
  listText,
  type NodeStatus,
  type NodeView,
  type PartitionStatus,
  regionsOf,
} from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { linkTo } from '../io/route.ts';
import { numberText, timeText } from '../model/text.ts';
import { timelineOf } from '../model/timeline.ts';
import { IncidentList } from '../parts/incidents.tsx';
import { NodeState } from '../parts/node-state.tsx';
import { State } from '../parts/state.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { Timeline } from '../parts/timeline.tsx';
import type { ViewProps } from './props.ts';
import { Charts } from './traffic/charts.tsx';

const eventsShownMax = 20;
const replicasOpenMax = 16;

const columns: readonly Column<PartitionStatus>[] = [
  { heading: 'Partition', cell: ({ partition }) => numberText(partition) },
  { heading: 'Role', cell: ({ role }) => role },
  { heading: 'Leader', cell: ({ leader, quorum }) => (quorum ? leader : null) ?? <State tone="wrong">none</State> },
  { heading: 'Term', cell: ({ term }) => numberText(term), isNumber: true },
  { heading: 'Committed', cell: ({ commit }) => numberText(commit), isNumber: true },
  { heading: 'Applied', cell: ({ applied }) => numberText(applied), isNumber: true },
  { heading: 'Pending', cell: ({ pending }) => numberText(pending), isNumber: true },
];

/** Shows the node whose id is in the URL. */
export function NodePage({ cluster, incidents, nodes, rest }: ViewProps): JSX.Element {
  const node = regionsOf(cluster)
    .flatMap((region) => region.nodes)
    .find(({ id }) => id === rest);
  if (node === undefined) {
    return (
      <>
        <h1>Node not found</h1>
        <p>
          The cluster has no such node. The <a href={linkTo('map')}>map</a> lists all nodes.
        </p>
      </>
    );
  }
  const entries = timelineOf(cluster.nodes).filter(
    ({ about, observers }) => about.includes(node.id) || observers.includes(node.id),
  );
  return (
    <>
      <h1>
        {node.name} <NodeState node={node} />
      </h1>
      <section aria-labelledby="node-incidents">
        <h2 id="node-incidents" class="unseen">
          Incidents of this node
        </h2>
        <IncidentList incidents={incidents.open.filter((incident) => incident.nodes?.includes(node.id))} />
      </section>
      <div class="columns">
        <Details node={node} />
        <section class="card" aria-labelledby="node-events">
          <h2 id="node-events">Events</h2>
          <Timeline entries={entries.slice(0, eventsShownMax)} />
        </section>
      </div>
      {node.presence === 'up' && node.status !== null && <Replicas status={node.status} />}
      <Charts nodes={nodes} region={node.region} node={node.name} />
    </>
  );
}

function Details({ node }: { readonly node: NodeView }): JSX.Element {
  const { status, silentSinceMs, presence } = node;
  const facts: (readonly [string, string])[] = [
    ['Region', node.region],
    ['Version', status?.version ?? 'unknown'],
    ['Client address', node.clientUrl || 'unknown'],
    ['Admin address', node.adminUrl || 'unknown'],
    ...(presence === 'up' && status !== null ? liveFacts(status) : []),
  ];
  if (silentSinceMs !== null)
    facts.push(['Last response', status === null ? 'none since this page was opened' : timeText(silentSinceMs)]);
  return (
    <section class="card" aria-labelledby="node-details">
      <h2 id="node-details">Details</h2>
      <dl class="facts">
        {facts.flatMap(([label, value]) => [<dt key={label}>{label}</dt>, <dd key={`${label} value`}>{value}</dd>])}
      </dl>
    </section>
  );
}

function liveFacts({
  uptimeSeconds,
  clients,
  connectedPeers,
  regions,
  nats,
}: NodeStatus): (readonly [string, string])[] {
  const others = regions.filter(({ state }) => state !== 'self').map(({ region, state }) => `${region} ${state}`);
  return [
    ['Uptime', durationText(uptimeSeconds)],
    ['Clients', numberText(clients)],
    ['Connected peers', listText(connectedPeers.toSorted()) || 'none'],
    ['Other regions', others.toSorted().join(', ') || 'none'],
    ...(nats == null
      ? []
      : [['NATS', `${nats.connected ? 'connected' : 'disconnected'} (${nats.servers.join(', ')})`] as const]),
  ];
}

function Replicas({ status }: { readonly status: NodeStatus }): JSX.Element {
  const hosted = status.partitions.filter(({ role }) => role !== 'elsewhere');
  return (
    <section class="card" aria-labelledby="node-replicas">
      <h2 id="node-replicas">Replicas</h2>
      <details open={hosted.length <= replicasOpenMax}>
        <summary>
          Partitions on this node: {numberText(hosted.length)} of {numberText(status.partitions.length)}
        </summary>
        <Table
          caption={`Replicas on ${status.node}`}
          columns={columns}
          rows={hosted}
          keyOf={({ partition }) => `${partition}`}
        />
      </details>
    </section>
  );
}
