import type { JSX } from 'preact';
import { useId } from 'preact/hooks';
import type { Databases } from '../../io/databases.ts';
import { readKey } from '../../io/keys.ts';
import { answers, type Cluster, regionNames } from '../../model/cluster.ts';
import { lineOf, viewOf } from '../../model/views.ts';
import { useAsked, whyOf } from '../../parts/asked.ts';
import { Preview } from '../../parts/shown.tsx';
import { State } from '../../parts/state.tsx';
import { type Column, Table } from '../../parts/table.tsx';

interface WhereaboutsProps {
  readonly name: string;
  readonly region: string;
  readonly cluster: Cluster;
  readonly databases: Databases;
  readonly title?: string;
  /** The number of writes that this page has completed. Each one triggers a new read. */
  readonly writes?: number;
}

/** One view of the key. */
interface Sight {
  readonly where: string;
  readonly what: string;
  readonly line: string | null;
  readonly version: string | null;
  readonly problem: string | null;
}

const everyMs = 2_000;

/** The key as this region has committed it, as each of its nodes knows it, and as the other regions have it. */
export function Whereabouts({
  name,
  region,
  cluster,
  databases,
  title = 'Value by region and node',
  writes = 0,
}: WhereaboutsProps): JSX.Element {
  const id = useId();
  const regions = regionNames(cluster).toSorted((a, b) => Number(b === region) - Number(a === region));
  const nodes = cluster.nodes.filter((node) => node.region === region && answers(node));
  const committed = async (where: string): Promise<Sight> =>
    look({ where, what: 'committed' }, async () => {
      // Connecting to a dead region would delay the whole table until the connection times out.
      if (!cluster.nodes.some((node) => node.region === where && answers(node))) throw new Error('unreachable');
      return readKey(await databases.ofRegion(where), name, true);
    });
  const asked = useAsked(
    async () => {
      const [own = region, ...others] = regions;
      return Promise.all([
        committed(own),
        ...nodes.map((node) =>
          look({ where: node.name, what: 'local view' }, async () =>
            readKey(await databases.ofNode(node), name, false),
          ),
        ),
        ...others.map(committed),
      ]);
    },
    [name, region],
    { everyMs, again: `${nodes.length} ${writes}` },
  );
  const reference = asked.state === 'here' ? asked.value[0] : undefined;
  const columns: Column<Sight>[] = [
    { heading: 'Location', cell: ({ where }) => where },
    { heading: 'View', cell: ({ what }) => what },
    {
      heading: 'Value',
      cell: ({ line, problem }) => (line === null ? <State tone="soon">{problem}</State> : <Preview text={line} />),
    },
    { heading: 'Version', cell: (sight) => (reference === undefined ? null : sameness(sight, reference)) },
  ];
  return (
    <section class="card" aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
      {asked.state === 'here' ? (
        <Table
          caption={`${name} as each region and node sees it`}
          columns={columns}
          rows={asked.value}
          keyOf={({ where, what }) => `${where} ${what}`}
        />
      ) : (
        <p class="hint">Reading from {regions.join(', ')}…</p>
      )}
    </section>
  );
}

async function look(
  { where, what }: Pick<Sight, 'where' | 'what'>,
  read: () => ReturnType<typeof readKey>,
): Promise<Sight> {
  try {
    const entry = await read();
    return { where, what, line: lineOf(viewOf(entry)), version: entry?.version ?? null, problem: null };
  } catch (error) {
    return { where, what, line: null, version: null, problem: whyOf(error) };
  }
}

function sameness(sight: Sight, reference: Sight): JSX.Element | null {
  if (sight.line === null) return null;
  if (sight === reference || reference.line === null)
    return <code class="version">{sight.version?.slice(0, 16) ?? 'none'}</code>;
  return sight.version === reference.version ? <State tone="well">matches</State> : <State tone="soon">differs</State>;
}
