import type { RolloutSummary } from '@skerry/delivery';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { RolloutSource } from '../../io/rollouts.ts';
import { reasonText } from '../../model/rollouts.ts';
import { timeText } from '../../model/text.ts';
import { Preview } from '../../parts/shown.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { RolloutChanges } from './changes.tsx';
import { RolloutBadge, Summary } from './summary.tsx';
import { Undo } from './undo.tsx';

const columns: readonly Column<RolloutSummary>[] = [
  { heading: 'Message', cell: ({ message }) => <Preview text={message ?? '–'} /> },
  { heading: 'Result', cell: (summary) => <RolloutBadge summary={summary} open={null} /> },
  { heading: 'Started', cell: ({ timeMs }) => timeText(timeMs) },
  { heading: 'Author', cell: ({ author }) => <Preview text={author ?? 'unknown'} /> },
  { heading: 'Reason', cell: (summary) => <Preview text={shortReason(summary)} lengthMax={200} /> },
];

function shortReason({ failure, abort, promotion, reason }: RolloutSummary): string {
  if (promotion !== null || abort === null) return reasonText(reason) ?? '–';
  return failure === null ? abort.reason : `${failure.name}: ${failure.reason}`;
}

interface Place {
  readonly source: RolloutSource;
  readonly prefix: string;
}

/** The table of ended rollouts, and the details of the one that the user has chosen. */
export function EarlierRollouts({
  summaries,
  ...place
}: Place & { readonly summaries: readonly RolloutSummary[] }): JSX.Element {
  const [chosenId, choose] = useState<string | null>(null);
  const chosen = summaries.find(({ id }) => id === chosenId);
  const details: Column<RolloutSummary> = {
    heading: 'Details',
    cell: ({ id }) => (
      <button
        type="button"
        class="link"
        aria-expanded={id === chosenId}
        onClick={() => choose(id === chosenId ? null : id)}
      >
        {id === chosenId ? 'Hide' : 'Show'}
      </button>
    ),
  };
  return (
    <>
      <section class="card" aria-labelledby="earlier-rollouts">
        <h2 id="earlier-rollouts">Earlier rollouts</h2>
        <Table caption="Earlier rollouts" columns={[...columns, details]} rows={summaries} keyOf={({ id }) => id} />
      </section>
      {chosen !== undefined && <Details key={chosen.id} {...place} summary={chosen} />}
    </>
  );
}

function Details(props: Place & { readonly summary: RolloutSummary }): JSX.Element {
  const section = useRef<HTMLElement>(null);
  // Move the focus to the details, because they may be off screen below a long table.
  useLayoutEffect(() => section.current?.focus(), []);
  return (
    <section ref={section} tabIndex={-1} class="earlier" aria-label="Earlier rollout">
      <div class="card">
        <Summary prefix={props.prefix} summary={props.summary} open={null} />
        <Undo {...props} />
      </div>
      <RolloutChanges {...props} seen={null} />
    </section>
  );
}
