import {
  answers,
  countText,
  durationText,
  ledBy,
  type NodeView,
  type PartitionView,
  type RegionView,
  type VotingRegions,
} from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { linkTo } from '../../io/route.ts';
import { NodeState } from '../../parts/node-state.tsx';
import { State, type Tone } from '../../parts/state.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { numberText } from '../../model/text.ts';

/** A list with more partitions than this starts collapsed. */
const partitionsOpenMax = 4;

const states: Readonly<Record<RegionView['state'], readonly [Tone, string]>> = {
  up: ['well', 'available'],
  leaderless: ['wrong', 'no leader'],
  down: ['wrong', 'down'],
  hidden: ['quiet', 'unknown'],
  connecting: ['quiet', 'connecting'],
};

/** `voting` is null if the voting regions are unknown or do not matter. */
export function Region({
  region,
  voting,
}: {
  readonly region: RegionView;
  readonly voting: VotingRegions | null;
}): JSX.Element {
  const { name, nodes, partitions } = region;
  const [tone, word] = states[region.state];
  const columns: Column<NodeView>[] = [
    { heading: 'Node', cell: (node) => <a href={linkTo('nodes', node.id)}>{node.name}</a> },
    { heading: 'State', cell: (node) => <NodeState node={node} /> },
    {
      heading: 'Leads',
      cell: (node) => (answers(node) ? numberText(ledBy(region, node.name)) : '–'),
      isNumber: true,
    },
    {
      heading: 'Clients',
      cell: (node) => (answers(node) ? numberText(node.status?.clients ?? 0) : '–'),
      isNumber: true,
    },
    {
      heading: 'Uptime',
      cell: (node) => (answers(node) ? durationText(node.status?.uptimeSeconds ?? 0) : '–'),
      isNumber: true,
    },
  ];
  return (
    <section class="card" aria-labelledby={`region-${name}`}>
      <h2 id={`region-${name}`}>{name}</h2>
      <p>
        <State tone={tone}>{word}</State>{' '}
        {!region.isSynchronized && (
          <>
            <State tone="wrong">not synchronized</State>{' '}
          </>
        )}
        {voting !== null && <VoterState name={name} voting={voting} />}
      </p>
      <Table caption={`Nodes of ${name}`} columns={columns} rows={nodes} keyOf={(node) => node.name} />
      {partitions.length > 0 && (
        <details open={partitions.length <= partitionsOpenMax}>
          <summary>{countText(partitions.length, 'partition')}</summary>
          <Partitions region={name} partitions={partitions} />
        </details>
      )}
    </section>
  );
}

function VoterState({ name, voting }: { readonly name: string; readonly voting: VotingRegions }): JSX.Element {
  const voter = voting.voters.find(({ region }) => region === name);
  if (voter === undefined) return <State tone="quiet">not voting</State>;
  return voter.counts ? (
    <State tone="quiet">voting region</State>
  ) : (
    <State tone="soon">voting region, catching up</State>
  );
}

function Partitions({
  region,
  partitions,
}: {
  readonly region: string;
  readonly partitions: readonly PartitionView[];
}): JSX.Element {
  const columns: Column<PartitionView>[] = [
    { heading: 'Partition', cell: ({ partition }) => numberText(partition) },
    { heading: 'Leader', cell: ({ leader }) => leader ?? <State tone="wrong">none</State> },
    { heading: 'Term', cell: ({ term }) => numberText(term), isNumber: true },
    { heading: 'Committed', cell: ({ commit }) => numberText(commit), isNumber: true },
    { heading: 'Pending', cell: ({ pending }) => numberText(pending), isNumber: true },
  ];
  return (
    <Table
      caption={`Partitions of ${region}`}
      columns={columns}
      rows={partitions}
      keyOf={({ partition }) => `${partition}`}
    />
  );
}
