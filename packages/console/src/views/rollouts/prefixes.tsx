import type { RolloutStatus } from '@skerry/delivery';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { readPrefixes, type RolloutSource } from '../../io/rollouts.ts';
import { linkTo } from '../../io/route.ts';
import { instanceCount } from '../../model/rollouts.ts';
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
  { heading: 'Last rollout', cell: ({ summaries: [last] }) => (last ? <RolloutBadge summary={last} /> : 'none') },
  { heading: 'Started', cell: ({ summaries: [last] }) => (last ? timeText(last.timeMs) : '–') },
  { heading: 'Message', cell: ({ summaries: [last] }) => <Preview text={last?.message ?? '–'} /> },
];

export function Prefixes({ source }: { readonly source: RolloutSource }): JSX.Element {
  const [count, setCount] = useState(pagePrefixes);
  const asked = useAsked(() => readPrefixes(source, count), [], { everyMs, again: count });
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
  const unhealthy = instanceCount(groups.filter(({ state }) => state === 'unhealthy'));
  return (
    <>
      {numberText(instanceCount(groups))}{' '}
      {unhealthy > 0 && <State tone="wrong">{numberText(unhealthy)} unhealthy</State>}
    </>
  );
}
