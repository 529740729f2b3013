import { guideOf, regionsOf, type RegionView } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Processes } from '../../io/chaos.ts';
import { useAsked, whyOf } from '../../parts/asked.ts';
import { numberText } from '../../model/text.ts';
import type { DemonstrationProps } from './props.ts';
import { Members } from './scaling/members.ts';
import { Shares } from './scaling/shares.tsx';
import { Writes } from './scaling/writes.tsx';

const everyMs = 2_000;
const nodesMax = 9;
/**
 * The command and console URL of a second dev cluster, on other ports, that places each partition on only some nodes.
 */
const besides = {
  command: './skerry dev --regions 1 --replication 3 --base-port 8000 --data .skerry/scaling',
  console: 'http://127.0.0.1:8112/#/try/scaling',
};

/** A demonstration that adds and drains nodes under a write load, and shows how the partitions move. */
export function Scaling(props: DemonstrationProps): JSX.Element {
  const { cluster, databases, chaos } = props;
  const regions = regionsOf(cluster);
  const [chosen, setChosen] = useState('');
  const region = regions.find(({ name }) => name === (chosen || guideOf(cluster)?.region));
  const processes = useAsked(() => chaos.processes(), [chaos], { everyMs });
  if (region === undefined || processes.state === 'waiting') return <p class="hint">Loading nodes…</p>;
  if (processes.state === 'failed')
    return <p>This demonstration requires a cluster started with skerry dev. The cluster reported: {processes.why}</p>;
  return (
    <>
      <Explained region={region} replication={processes.value.replication} />
      <Writes key={region.name} region={region.name} databases={databases} />
      <section class="card" aria-labelledby="shares">
        <h2 id="shares">Nodes of {region.name}</h2>
        <Orders
          {...props}
          region={region}
          processes={processes.value}
          choose={regions.length > 1 ? { names: regions.map(({ name }) => name), set: setChosen } : null}
        />
        <Shares region={region} nodes={props.nodes} />
      </section>
    </>
  );
}

function Explained({
  region: { partitions },
  replication,
}: {
  readonly region: RegionView;
  readonly replication: number;
}): JSX.Element {
  if (replication === 0) {
    return (
      <>
        <p>
          In this cluster, every node stores all keys. A new node receives a full copy of the data, and a drained node
          leaves once the region no longer needs it. Clients are served throughout.
        </p>
        <p>
          A region can also store more data than fits on one machine, by placing each partition on only some of its
          nodes. To watch partitions move, start a second cluster from another terminal in the same directory, and open{' '}
          <a href={besides.console}>its console</a>: <code>{besides.command}</code>
        </p>
      </>
    );
  }
  return (
    <p>
      The keys of this region are divided into {numberText(partitions.length)} partitions, each replicated on{' '}
      {numberText(replication)} nodes. A new node takes over replicas from the others, and a drained node transfers its
      replicas before it leaves. Clients are served throughout. Partition 0 holds the member list and is on every node.
    </p>
  );
}

interface OrdersProps extends DemonstrationProps {
  readonly region: RegionView;
  readonly processes: Processes;
  /** The region selector, or null if there is only one region. */
  readonly choose: { readonly names: readonly string[]; readonly set: (name: string) => void } | null;
}

function Orders({ nodes, databases, chaos, region, processes, choose }: OrdersProps): JSX.Element {
  const [isBusy, setBusy] = useState(false);
  const [said, setSaid] = useState('');
  const added = processes.nodes.filter((node) => node.region === region.name && node.added === true);
  const order = async (run: (members: Members) => Promise<void>): Promise<void> => {
    setBusy(true);
    await run(new Members({ region: region.name, databases, chaos, say: setSaid })).catch((error: unknown) =>
      setSaid(whyOf(error)),
    );
    setBusy(false);
    nodes.refresh();
  };
  const isMember = (name: string): boolean => region.nodes.some((node) => node.name === name);
  return (
    <>
      <p class="buttons">
        {choose !== null && (
          <label>
            Region{' '}
            <select
              value={region.name}
              disabled={isBusy}
              onChange={({ currentTarget }) => choose.set(currentTarget.value)}
            >
              {choose.names.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </label>
        )}
        <button
          type="button"
          class="main"
          disabled={isBusy || region.nodes.length >= nodesMax}
          onClick={() => void order((members) => members.add())}
        >
          Add a node
        </button>
        {added.map(({ name }) => (
          <button
            key={name}
            type="button"
            disabled={isBusy}
            onClick={() => void order((members) => members.drain(name, isMember(name)))}
          >
            Drain {name}
          </button>
        ))}
      </p>
      <p role="status">{said === '' ? 'You can drain any node that you add here.' : said}</p>
    </>
  );
}
