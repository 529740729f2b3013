import type { Client, Entry, View } from '@skerry/client';
import { answers, type Cluster, regionNames } from '@skerry/diagnosis';
import { isSameEntry } from '@skerry/protocol';
import type { JSX } from 'preact';
import { useId } from 'preact/hooks';
import type { Databases } from '../../io/databases.ts';
import { readKey } from '../../io/keys.ts';
import { isSecretKey } from '../../io/validation.ts';
import { isEncryptedFile, viewOf } from '../../model/views.ts';
import { useAsked, whyOf } from '../../parts/asked.ts';
import { useLineOf } from '../../parts/encrypted.tsx';
import { InlineSecret } from '../../parts/secret.tsx';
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
  readonly what: 'committed' | 'local view';
  readonly view: View<Uint8Array> | null;
  readonly entry: Entry<Uint8Array> | null;
  readonly isSecret: boolean;
  /** Null if the key was read. */
  readonly problem: string | null;
}

const everyMs = 2_000;

/**
 * Compares the key's committed value in this region with the local view of each of its nodes, and with the other
 * regions.
 */
export function Whereabouts({
  name,
  region,
  cluster,
  databases,
  title = 'Value by region and node',
  writes = 0,
}: WhereaboutsProps): JSX.Element {
  const id = useId();
  const lineOf = useLineOf(name);
  const regions = regionNames(cluster).toSorted((a, b) => Number(b === region) - Number(a === region));
  const nodes = cluster.nodes.filter((node) => node.region === region && answers(node));
  const committed = async (where: string): Promise<Sight> =>
    look({ where, what: 'committed' }, name, async () => {
      // Connecting to a dead region would delay the whole table until the connection times out.
      if (!cluster.nodes.some((node) => node.region === where && answers(node))) throw new Error('unreachable');
      return databases.ofRegion(where);
    });
  const asked = useAsked(
    async () => {
      const [own = region, ...others] = regions;
      return Promise.all([
        committed(own),
        ...nodes.map((node) => look({ where: node.name, what: 'local view' }, name, () => databases.ofNode(node))),
        ...others.map(committed),
      ]);
    },
    [name, region],
    { everyMs, again: `${nodes.length} ${writes}` },
  );
  return (
    <section class="card" aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
      {asked.state === 'here' ? (
        <Table
          caption={`${name} as each region and node sees it`}
          columns={columnsOf(name, asked.value, lineOf)}
          rows={asked.value}
          keyOf={({ where, what }) => `${where} ${what}`}
        />
      ) : (
        <p class="hint">Reading from {regions.join(', ')}…</p>
      )}
    </section>
  );
}

function columnsOf(name: string, sights: readonly Sight[], lineOf: (view: Sight['view']) => string): Column<Sight>[] {
  const [reference] = sights;
  // Hide the value if any location reports it as secret, because a partitioned region may not know the schema yet.
  const isSecret = sights.some((sight) => sight.isSecret);
  return [
    { heading: 'Location', cell: ({ where }) => where },
    { heading: 'View', cell: ({ what }) => what },
    {
      heading: 'Value',
      cell: ({ view, entry, problem }) =>
        problem !== null ? (
          <State tone="soon">{problem}</State>
        ) : (
          <InlineSecret name={name} isSecret={isSecret && entry !== null && !isEncryptedFile(name, view)}>
            <Preview text={lineOf(view)} />
          </InlineSecret>
        ),
    },
    { heading: 'Version', cell: (sight) => (reference === undefined ? null : sameness(sight, reference)) },
  ];
}

async function look(
  { where, what }: Pick<Sight, 'where' | 'what'>,
  key: string,
  database: () => Promise<Client>,
): Promise<Sight> {
  try {
    const db = await database();
    const [entry, isSecret] = await Promise.all([readKey(db, key, what === 'committed'), isSecretKey(db, key)]);
    return { where, what, view: viewOf(entry), entry, isSecret, problem: null };
  } catch (error) {
    return { where, what, view: null, entry: null, isSecret: false, problem: whyOf(error) };
  }
}

function sameness(sight: Sight, reference: Sight): JSX.Element | null {
  if (sight.problem !== null) return null;
  if (sight === reference || reference.problem !== null)
    return <code class="version">{sight.entry?.version.slice(0, 16) ?? 'none'}</code>;
  return isSameEntry(sight.entry, reference.entry) ? (
    <State tone="well">matches</State>
  ) : (
    <State tone="soon">differs</State>
  );
}
