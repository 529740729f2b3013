import type { RolloutStatus } from '@skerry/delivery';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { readPrefixes, type RolloutSource } from '../../io/rollouts.ts';
import { linkTo } from '../../io/route.ts';
import { concernsOf, type Fleet } from '../../model/fleet.ts';
import { instanceCount, kindOf } from '../../model/rollouts.ts';
import { numberText, timeText } from '../../model/text.ts';
import { useAsked } from '../../parts/asked.ts';
import { Preview, Shown } from '../../parts/shown.tsx';
import { State } from '../../parts/state.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { HowToStart, NotFinalized } from './notices.tsx';
import { RolloutBadge } from './summary.tsx';

const everyMs = 5_000;
/** The number of prefixes shown at first, and added by "Show more prefixes". Each costs a read of its reports. */
const pagePrefixes = 20;

const columns: readonly Column<RolloutStatus>[] = [
  {
    heading: 'Prefix',
    cell: ({ prefix }) => (
      <a href={linkTo('rollouts', prefix)}>
        <Shown text={prefix} />
      </a>
    ),
  },
  { heading: 'Instances', cell: (status) => <InstanceTotal status={status} /> },
  {
    heading: 'Last rollout',
    cell: ({ summaries: [last], open }) => (last ? <RolloutBadge summary={last} open={open} /> : 'none'),
  },
  { heading: 'Started', cell: ({ summaries: [last] }) => (last ? timeText(last.timeMs) : '–') },
  { heading: 'Message', cell: ({ summaries: [last] }) => <Preview text={last?.message ?? '–'} /> },
];

export function Prefixes({ source, fleet }: { readonly source: RolloutSource; readonly fleet: Fleet }): JSX.Element {
  const [count, setCount] = useState(pagePrefixes);
  const urgent = new Set(concernsOf(fleet).flatMap(({ prefixes }) => prefixes.map(({ prefix }) => prefix)));
  const asked = useAsked(() => readPrefixes(source, count, urgent), [], {
    everyMs,
    again: `${count} ${urgent.size > 0}`,
  });
  if (asked.state === 'waiting') return <p class="hint">Reading the rollouts…</p>;
  if (asked.state === 'failed') return <p role="alert">The rollouts cannot be read: {asked.why}.</p>;
  if (asked.value === null) return <NotFinalized />;
  const { statuses, total } = asked.value;
  if (total === 0) return <HowToStart title="No prefix that you may read has instances or rollouts" />;
  return (
    <section class="card" aria-labelledby="all-prefixes">
      <h2 id="all-prefixes">Prefixes</h2>
      <Table caption="Prefixes" columns={columns} rows={statuses} keyOf={({ prefix }) => prefix} />
      {total > count && (
        <button type="button" onClick={() => setCount(count + pagePrefixes)}>
          Show more prefixes ({numberText(total - count)} left)
        </button>
      )}
    </section>
  );
}

function InstanceTotal({ status }: { readonly status: RolloutStatus }): JSX.Element {
  const groups = status.regions.flatMap((region) => region.groups);
  const [unhealthy = 0, unknown = 0] = ['unhealthy', 'unknown'].map((kind) =>
    instanceCount(groups.filter((group) => kindOf(group, null) === kind)),
  );
  return (
    <>
      {numberText(instanceCount(groups))}{' '}
      {unhealthy > 0 && <State tone="wrong">{numberText(unhealthy)} unhealthy</State>}{' '}
      {unknown > 0 && <State tone="soon">{numberText(unknown)} unknown</State>}
    </>
  );
}
