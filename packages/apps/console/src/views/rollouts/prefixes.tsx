import type { Client } from '@skerry/client';
import type { Overview } from '@skerry/delivery';
import { countText } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { route, setQuery } from '../../io/route.ts';
import { useStore } from '../../io/store.ts';
import { blindnessOf, type Fleet } from '../../model/fleet.ts';
import {
  filterIn,
  filterRows,
  type Group,
  type PrefixFilter,
  type PrefixTable,
  queryOf,
  tableOf,
} from '../../model/prefixes.ts';
import { numberText, shortHash } from '../../model/text.ts';
import { CommitHash } from '../../parts/last-apply.tsx';
import { useRules } from '../../parts/rules.tsx';
import { Preview } from '../../parts/shown.tsx';
import type { Tone } from '../../parts/state.tsx';
import { HowToStart } from './notices.tsx';
import { PrefixRows } from './prefix-table.tsx';

/** The number of rows shown at first, and added by "Show more prefixes". The totals and the filter cover all rows. */
const pageRows = 250;

interface PrefixesProps {
  readonly fleet: Fleet;
  readonly database: () => Promise<Client>;
}

/** Shows the overview of all prefixes. It requests only the rules, because the console follows the rest for every view. */
export function Prefixes({ fleet, database }: PrefixesProps): JSX.Element {
  const blindness = blindnessOf(fleet);
  if (blindness !== null)
    return (
      <p class="between" role="alert">
        The state of the prefixes is unknown: <Preview text={blindness} lengthMax={200} />.
      </p>
    );
  if (fleet.state !== 'known' || (fleet.prefixes.length === 0 && !fleet.isComplete))
    return <p class="hint">Reading the prefixes…</p>;
  if (fleet.prefixes.length === 0)
    return <HowToStart title="No prefix that you may read has an apply record, instances or an open rollout" />;
  return <KnownPrefixes overview={fleet} isPartial={fleet.scope !== 'all'} database={database} />;
}

interface KnownProps extends Pick<PrefixesProps, 'database'> {
  readonly overview: Overview;
  /** The token may not read every prefix. */
  readonly isPartial: boolean;
}

function KnownPrefixes({ overview: { prefixes, isComplete }, isPartial, database }: KnownProps): JSX.Element {
  const rules = useRules(database);
  const { query } = useStore(route);
  const filter = filterIn(query);
  const [count, setCount] = useState(pageRows);
  const table = useMemo(() => tableOf(prefixes), [prefixes]);
  const rows = useMemo(() => filterRows(table.rows, filter), [table, query]);
  // Memoize the rows, because every poll of the nodes re-renders the page without changing them.
  const shown = useMemo(
    () => <PrefixRows rows={rows.slice(0, count)} rules={rules.state === 'here' ? rules.value : null} />,
    [rows, count, rules],
  );
  const { common } = table;
  return (
    <div class="overview">
      <Totals {...{ table, filter, isComplete, isPartial }} />
      <section class="card" aria-label="Prefixes">
        <p class="buttons">
          <label>
            Filter{' '}
            <input
              type="search"
              value={filter.text}
              placeholder="prefix or commit"
              autocomplete="off"
              spellcheck={false}
              onInput={({ currentTarget }) => setQuery(queryOf({ ...filter, text: currentTarget.value }))}
            />
          </label>
          <span class="hint" role="status">
            {rows.length < prefixes.length &&
              `${numberText(rows.length)} of ${countText(prefixes.length, 'prefix', 'prefixes')}. `}
            {!isComplete && 'Still reading, so prefixes and problems may be missing. '}
            {rules.state === 'failed' && 'The protections and freezes are unknown.'}
          </span>
          {common !== null && (
            <span class="common">
              <span class="hint">Most common commit, on {countText(common.count, 'prefix', 'prefixes')}:</span>{' '}
              <CommitHash hash={common.commit.hash} /> <Preview text={common.commit.subject} lengthMax={72} />
            </span>
          )}
        </p>
        {rows.length === 0 ? <p>No prefix matches.</p> : shown}
        {rows.length > count && (
          <button type="button" onClick={() => setCount(count + pageRows)}>
            Show more prefixes ({numberText(rows.length - count)} left)
          </button>
        )}
      </section>
    </div>
  );
}

interface Tile {
  readonly group: Group;
  readonly label: string;
  readonly tone?: Tone;
  readonly detail?: string;
}

interface TotalsProps {
  readonly table: PrefixTable;
  readonly filter: PrefixFilter;
  readonly isComplete: boolean;
  readonly isPartial: boolean;
}

/** Each total is also a button that shows only its prefixes. */
function Totals({ table: { rows, common }, filter, isComplete, isPartial }: TotalsProps): JSX.Element {
  const totalText = (total: number): string => {
    if (isComplete) return numberText(total);
    return total === 0 ? 'unknown' : `${numberText(total)}+`;
  };
  const instances = (['instances', 'unhealthy', 'unknown'] as const).flatMap((kind) => {
    const total = rows.reduce((sum, row) => sum + row[kind], 0);
    return total === 0 ? [] : [`${totalText(total)} ${kind === 'instances' && total === 1 ? 'instance' : kind}`];
  });
  const tiles: readonly Tile[] = [
    { group: 'all', label: isPartial ? 'Prefixes you may read' : 'All prefixes', detail: instances.join(', ') },
    { group: 'problems', label: 'With problems', tone: 'wrong' },
    { group: 'open', label: 'Open rollouts', tone: 'soon' },
    {
      group: 'other-commit',
      label: 'On other commits',
      tone: 'soon',
      detail: common === null ? 'no commit is recorded' : `than ${shortHash(common.commit.hash)}`,
    },
  ];
  return (
    <ul class="tiles" aria-label="Totals">
      {tiles.map(({ group, label, tone = '', detail }) => {
        const total = filterRows(rows, { group, text: '' }).length;
        return (
          <li key={group}>
            <button
              type="button"
              class={`card tile ${total === 0 ? 'quiet' : tone}`}
              aria-pressed={group === filter.group}
              onClick={() => setQuery(queryOf({ ...filter, group }))}
            >
              <span>{label}</span> <strong>{totalText(total)}</strong> <span class="hint">{detail}</span>
            </button>
          </li>
        );
      })}
    </ul>
  );
}
