import type { RegionView } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { historiesOf } from '../../../io/histories.ts';
import type { Nodes } from '../../../io/nodes.ts';
import { type Part, type Share, sharesOf } from '../../../model/shares.ts';
import { diskWrites, latestOf } from '../../../model/traffic.ts';
import { useAsked } from '../../../parts/asked.ts';
import { type Column, Table } from '../../../parts/table.tsx';
import { numberText } from '../../../model/text.ts';

/** Nodes take a sample every 5 seconds. */
const everyMs = 2_500;
/** With more partitions, the table shows only their number. */
const drawnMax = 64;

const words: Readonly<Record<Part, string>> = {
  leads: 'leader',
  follows: 'follower',
  learns: 'learner (receiving data)',
  none: 'not hosted on this node',
};

/** The placement of partitions on nodes, and each node's disk load. */
export function Shares({ region, nodes }: { readonly region: RegionView; readonly nodes: Nodes }): JSX.Element {
  const histories = historiesOf(nodes);
  const asked = useAsked(() => histories.read(region.name), [histories, region.name], { everyMs });
  const told = asked.state === 'here' ? asked.value.filter((node) => node.region === region.name) : [];
  const disk = new Map(diskWrites(told, Date.now()).series.map((line) => [line.label, latestOf(line)]));
  const most = Math.max(1, ...[...disk.values()].map((value) => value ?? 0));
  const count = region.partitions.length;
  const isDrawn = count <= drawnMax;
  const columns: Column<Share>[] = [
    { heading: 'Node', cell: ({ node }) => node },
    ...(isDrawn ? [{ heading: 'Partitions', cell: ({ parts }: Share) => <Parts parts={parts} /> }] : []),
    { heading: 'Replicas', cell: ({ held }) => `${numberText(held)} of ${numberText(count)}`, isNumber: true },
    { heading: 'Leader of', cell: ({ led }) => numberText(led), isNumber: true },
    { heading: 'Disk writes', cell: ({ node }) => <Disk kibibytes={disk.get(node) ?? null} most={most} /> },
  ];
  return (
    <>
      <Table
        caption={`Partition placement in ${region.name}`}
        columns={columns}
        rows={sharesOf(region)}
        keyOf={({ node }) => node}
      />
      {isDrawn && (
        <p class="hint legend-of-parts">
          {(['leads', 'follows', 'learns'] as const).map((part) => (
            <span key={part}>
              <span class={`part ${part}`} /> {words[part]}
            </span>
          ))}
        </p>
      )}
    </>
  );
}

/** Draws one square per partition. It is hidden from screen readers, because the adjacent columns give the numbers. */
function Parts({ parts }: { readonly parts: readonly Part[] }): JSX.Element {
  return (
    <span class="parts" aria-hidden="true">
      {parts.map((part, partition) => (
        <span key={partition} class={`part ${part}`} title={`Partition ${partition}: ${words[part]}`} />
      ))}
    </span>
  );
}

function Disk({ kibibytes, most }: { readonly kibibytes: number | null; readonly most: number }): JSX.Element {
  if (kibibytes === null) return <span class="hint">not measured yet</span>;
  return (
    <span class="arrival">
      <meter min={0} max={most} value={kibibytes} aria-hidden="true" /> {numberText(kibibytes)} KiB/s
    </span>
  );
}
