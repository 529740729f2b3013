import { answers, guideOf, type NodeFact, regionsOf } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { whyOf } from '../../parts/asked.ts';
import { State } from '../../parts/state.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { secondsText, timeText } from '../../model/text.ts';
import { Failover } from './failover.tsx';
import type { DemonstrationProps } from './props.ts';
import type { Databases } from '../../io/databases.ts';

const key = 'console/replication';
const timeoutMs = 5_000;

/** One write, and the time until it was visible on each node. */
interface Run {
  readonly region: string;
  readonly value: string;
  readonly startedMs: number;
  /** The time until a majority of the region acknowledged the write. */
  readonly committedMs: number | null;
  readonly problem: string | null;
  readonly shown: Readonly<Record<string, number>>;
}

/** A demonstration that writes a key, and shows how it replicates to each node and region. */
export function Replication(props: DemonstrationProps): JSX.Element {
  const { cluster, databases } = props;
  const regions = regionsOf(cluster);
  const [region = guideOf(cluster)?.region ?? '', setRegion] = useState<string>();
  const [run, setRun] = useState<Run | null>(null);
  const count = useRef(0);
  const arrivals = useMemo(
    () =>
      new Arrivals(databases, key, (node, value) => {
        const nowMs = performance.now();
        setRun((old) =>
          old === null || old.value !== value || old.shown[node] !== undefined
            ? old
            : { ...old, shown: { ...old.shown, [node]: nowMs - old.startedMs } },
        );
      }),
    [databases],
  );
  useEffect(() => () => arrivals.end(), [arrivals]);
  arrivals.watch(cluster.nodes.filter(answers));

  const write = async (): Promise<void> => {
    const value = `write ${++count.current} at ${timeText(Date.now())}`;
    setRun({ region, value, startedMs: performance.now(), committedMs: null, problem: null, shown: {} });
    const update = (change: Partial<Run>): void =>
      setRun((old) => (old?.value === value ? { ...old, ...change } : old));
    try {
      if (!cluster.nodes.some((node) => node.region === region && answers(node))) throw new Error('no node responds.');
      const db = await databases.ofRegion(region);
      const startedMs = performance.now();
      update({ startedMs });
      await db.set(key, value, { timeoutMs });
      update({ committedMs: performance.now() - startedMs });
    } catch (error) {
      update({ problem: whyOf(error) });
    }
  };

  const leaderOf = (of: string): string | null =>
    regions.find(({ name }) => name === of)?.partitions[0]?.leader ?? null;
  // The table describes the last write, whichever region is selected for the next one.
  const origin = run?.region ?? region;
  const rows = cluster.nodes.toSorted((a, b) => Number(b.region === origin) - Number(a.region === origin));
  const slowest = Math.max(1, ...Object.values(run?.shown ?? {}));
  const columns: Column<NodeFact>[] = [
    { heading: 'Node', cell: (node) => node.name },
    {
      heading: 'Role',
      cell: (node) => partOf(node, { region: origin, leader: leaderOf(origin) }),
    },
    { heading: 'Visible after', cell: (node) => <Arrival node={node} run={run} slowest={slowest} /> },
  ];
  return (
    <>
      <p>
        A consistent write goes to the leader of its region, which sends it to the followers. The leader acknowledges
        the write once a majority has it on disk, and the write then replicates to the other regions. This page watches
        each node over a separate connection.
      </p>
      <section class="card" aria-labelledby="written">
        <h2 id="written">One write</h2>
        <p class="buttons">
          <label>
            Write in{' '}
            <select value={region} onChange={({ currentTarget }) => setRegion(currentTarget.value)}>
              {regions.map(({ name }) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </label>
          <button type="button" class="main" onClick={() => void write()}>
            Write a key
          </button>
        </p>
        <p role="status">
          {run === null ? `Nothing has been written yet. The demonstration uses the key ${key}.` : sayOf(run)}
        </p>
        <Table
          caption="Time until the write was visible on each node"
          columns={columns}
          rows={rows}
          keyOf={({ name }) => name}
        />
      </section>
      <Failover key={region} {...props} region={region} leader={leaderOf(region)} />
    </>
  );
}

function partOf(
  node: NodeFact,
  { region, leader }: { readonly region: string; readonly leader: string | null },
): string {
  if (!answers(node)) return '–';
  if (node.region !== region) return 'other region';
  return node.name === leader ? 'leader' : 'follower';
}

function sayOf({ region, value, committedMs, problem }: Run): string {
  if (problem !== null) return `The write in ${region} failed: ${problem}`;
  if (committedMs === null) return `“${value}” is replicating to a majority of ${region}…`;
  return `“${value}” was committed by a majority of ${region} and acknowledged after ${secondsText(committedMs / 1_000)}.`;
}

interface ArrivalProps {
  readonly node: NodeFact;
  readonly run: Run | null;
  readonly slowest: number;
}

function Arrival({ node, run, slowest }: ArrivalProps): JSX.Element | null {
  if (!answers(node)) return <State tone="wrong">unreachable</State>;
  const ms = run?.shown[node.name];
  if (run === null) return <span class="hint">–</span>;
  if (ms === undefined) return <State tone="quiet">not yet</State>;
  return (
    <span class="arrival">
      <meter min={0} max={slowest} value={ms} aria-hidden="true" /> {secondsText(Math.max(1, Math.round(ms)) / 1_000)}
    </span>
  );
}

/** Watches a key on every node, over separate connections, and reports when each node delivers a value. */
class Arrivals {
  readonly #databases: Databases;
  readonly #key: string;
  readonly #onShown: (node: string, value: string) => void;
  readonly #watched = new Map<string, AbortController>();

  constructor(databases: Databases, key: string, onShown: (node: string, value: string) => void) {
    this.#databases = databases;
    this.#key = key;
    this.#onShown = onShown;
  }

  /** Starts a watch on each node that does not have one yet. */
  watch(nodes: readonly NodeFact[]): void {
    for (const node of nodes) {
      if (this.#watched.has(node.name)) continue;
      const abort = new AbortController();
      this.#watched.set(node.name, abort);
      void this.#follow(node, abort.signal)
        .catch(() => {})
        // Forget a watch that has ended, so that the node is watched again when it returns.
        .finally(() => this.#watched.delete(node.name));
    }
  }

  end(): void {
    for (const abort of this.#watched.values()) abort.abort();
  }

  async #follow(node: NodeFact, signal: AbortSignal): Promise<void> {
    const db = await this.#databases.ofNode(node);
    for await (const { events } of db.watch(this.#key, { cursor: '', signal })) {
      for (const { value } of events) if (value != null) this.#onShown(node.name, value);
    }
  }
}
