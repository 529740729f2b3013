import type { JSX } from 'preact';
import type { Databases } from '../../../io/databases.ts';
import { secondsText } from '../../../model/text.ts';
import { useAsked } from '../../../parts/asked.ts';
import { State } from '../../../parts/state.tsx';
import { type Column, Table } from '../../../parts/table.tsx';
import { electionTtlMs, type Term, type Write } from './run.ts';

interface WritesProps {
  readonly writes: readonly Write[];
  /** The surviving region that reads the keys. */
  readonly reader: string;
  readonly databases: Databases;
}

/**
 * Shows the result of each write as the application saw it, and whether a majority read in another region finds the
 * write.
 */
export function Writes({ writes, reader, databases }: WritesProps): JSX.Element {
  const asked = useAsked(
    async () => {
      const db = await databases.ofRegion(reader);
      const reads = writes.map(async (write) => {
        const { value, timeout } = await db.get(write.key, { regions: 'majority', blocking: false, timeoutMs: 3_000 });
        return [write, timeout ? null : value === write.value] as const;
      });
      return new Map(await Promise.all(reads));
    },
    [reader],
    { everyMs: 1_000, again: writes.length },
  );
  const found = (write: Write): JSX.Element => {
    const isPresent = asked.state === 'here' ? asked.value.get(write) : asked.state === 'failed' ? null : undefined;
    if (isPresent == null) return <State tone="quiet">{isPresent === null ? 'the read failed' : 'reading'}</State>;
    if (isPresent) return <State tone="well">present</State>;
    return write.isAcknowledged ? (
      <State tone="wrong">missing, although acknowledged</State>
    ) : (
      <State tone="quiet">missing</State>
    );
  };
  const columns: Column<Write>[] = [
    { heading: 'Write', cell: ({ isMajority }) => <code>{isMajority ? "set, regions: 'majority'" : 'set'}</code> },
    { heading: 'Links', cell: ({ isAfterCut }) => (isAfterCut ? 'cut' : 'up') },
    {
      heading: 'Result',
      cell: ({ result, isAcknowledged }) => <State tone={isAcknowledged ? 'well' : 'soon'}>{result}</State>,
    },
    { heading: `Read in ${reader}`, cell: found },
  ];
  return (
    <section class="card" aria-labelledby="outage-writes">
      <h2 id="outage-writes">Which writes survive</h2>
      <Table caption="Writes before the outage" columns={columns} rows={writes} keyOf={({ key }) => key} />
      <p class="hint">
        A plain write is acknowledged by its own region, so an outage can lose it. A majority write is acknowledged only
        when another region has it; after a timeout, the application knows that the write is not safe yet.
      </p>
    </section>
  );
}

const termStates: Readonly<Record<Term['state'], JSX.Element>> = {
  leader: <State tone="well">leader</State>,
  killed: <State tone="wrong">killed</State>,
  ended: <State tone="quiet">ended</State>,
};

const termColumns: readonly Column<Term>[] = [
  { heading: 'Candidate in', cell: ({ region }) => region },
  { heading: 'State', cell: ({ state }) => termStates[state] },
  {
    heading: 'Elected',
    cell: ({ afterKillMs }) =>
      afterKillMs === null ? 'before the outage' : `${secondsText(afterKillMs / 1_000)} after the kill`,
  },
  { heading: 'Fencing token', cell: ({ token }) => <code class="name">{token}</code> },
];

export function Terms({ terms }: { readonly terms: readonly Term[] }): JSX.Element {
  return (
    <section class="card" aria-labelledby="outage-leaders">
      <h2 id="outage-leaders">Where the leader goes</h2>
      <Table caption="Leaders of the global election" columns={termColumns} rows={terms} keyOf={({ token }) => token} />
      <p class="hint">
        The leader needs a majority of the regions. Its lock expires {secondsText(electionTtlMs / 1_000)} after their
        last renewal, and another candidate then takes over with a higher fencing token.
      </p>
    </section>
  );
}
