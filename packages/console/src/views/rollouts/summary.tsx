import type { FailedInstance, OpenRollout, RolloutState, RolloutSummary } from '@skerry/delivery';
import type { JSX } from 'preact';
import { type Step, stepsOf } from '../../model/rollouts.ts';
import { countText, secondsText, timeText } from '../../model/text.ts';
import { Preview, Shown } from '../../parts/shown.tsx';
import { State, type Tone } from '../../parts/state.tsx';
import { type Column, Table } from '../../parts/table.tsx';

const tones: Readonly<Record<RolloutState, Tone>> = {
  running: 'soon',
  held: 'soon',
  promoted: 'well',
  aborted: 'wrong',
  undone: 'quiet',
};
const symbols: Readonly<Record<Step['state'], string>> = { passed: '✓', running: '◐', waiting: '', stopped: '✕' };

export function RolloutBadge({ summary }: { readonly summary: RolloutSummary }): JSX.Element {
  const { state, stage, stages } = summary;
  const where = stage === null || state === 'held' ? '' : ` in stage ${stage} of ${stages.length}`;
  return <State tone={tones[state]}>{state + where}</State>;
}

interface SummaryProps {
  readonly summary: RolloutSummary;
  readonly open: OpenRollout | null;
}

/** The current or last rollout: its author, its progress line, and how it ended. */
export function Summary({ summary, open }: SummaryProps): JSX.Element {
  const { id, message, keyCount } = summary;
  return (
    <>
      <h2 id="latest-rollout">
        {message === null ? 'Rollout without a message' : <Shown text={message} />}{' '}
        <span role="status">
          <RolloutBadge summary={summary} />
        </span>
      </h2>
      <p class="hint">
        <Shown text={`Started ${byText(summary)}`} /> · {countText(keyCount, 'key')}
        {open !== null && ` · each stage bakes for ${secondsText(open.settings.bakeMs / 1_000)}`} · ID{' '}
        <Shown text={id} />
      </p>
      <ol class="stages" aria-label="Stages">
        {stepsOf(summary, open).map(({ title, state, detail }, index) => (
          <li key={index} class={state} aria-current={state === 'running' ? 'step' : undefined}>
            <span class="point" aria-hidden="true">
              {symbols[state]}
            </span>
            <strong>
              <Shown text={title} />
            </strong>
            <span class="hint">{detail}</span>
          </li>
        ))}
      </ol>
      <Ending summary={summary} />
      {open?.hotfix != null && (
        <p class="between violated" role="alert">
          <Shown text={`The rollout cannot succeed: ${open.hotfix}. Abort it.`} />
        </p>
      )}
      <Caveat label="Left out as unreachable" names={open?.leftOut ?? []} />
      <Caveat label="Changed keys that no instance runs yet" names={open?.untested ?? []} />
    </>
  );
}

function Ending({ summary }: { readonly summary: RolloutSummary }): JSX.Element {
  const { state, failure, abort, promotion } = summary;
  return (
    <>
      {failure !== null && (
        <p class="between violated" role="alert">
          <strong>
            <Shown text={failure.name} />
          </strong>{' '}
          {failure.region !== null && <Shown text={`(${failure.region})`} />} {failedText(failure)}:{' '}
          <Shown text={failure.reason} />
        </p>
      )}
      {abort !== null && (
        <p>
          <Shown text={`Aborted ${byText(abort)}${failure === null ? `: ${abort.reason}` : ''}`} />.{' '}
          {promotion === null && 'The rollout did not change the stored values.'}
        </p>
      )}
      {promotion !== null && (
        <p>
          <Shown text={`Promoted ${byText(promotion)}`} />.{' '}
          {abort !== null && 'The abort was concurrent, so the promotion stands. '}
          {state === 'promoted' && (
            <>
              To revert it, run: <code>skerry rollout undo</code>
            </>
          )}
        </p>
      )}
    </>
  );
}

function Caveat({ label, names }: { readonly label: string; readonly names: readonly string[] }): JSX.Element | null {
  if (names.length === 0) return null;
  return (
    <p class="hint">
      {label}: <Preview text={names.join(', ')} lengthMax={300} />
    </p>
  );
}

const columns: readonly Column<RolloutSummary>[] = [
  { heading: 'Message', cell: ({ message }) => <Preview text={message ?? '–'} /> },
  { heading: 'Result', cell: (summary) => <RolloutBadge summary={summary} /> },
  { heading: 'Started', cell: ({ timeMs }) => timeText(timeMs) },
  { heading: 'Author', cell: ({ author }) => <Preview text={author ?? 'unknown'} /> },
  {
    heading: 'Reason',
    cell: ({ failure, abort }) => (
      <Preview
        text={failure === null ? (abort?.reason ?? '–') : `${failure.name}: ${failure.reason}`}
        lengthMax={200}
      />
    ),
  },
];

export function EarlierRollouts({ summaries }: { readonly summaries: readonly RolloutSummary[] }): JSX.Element {
  return (
    <section class="card" aria-labelledby="earlier-rollouts">
      <h2 id="earlier-rollouts">Earlier rollouts</h2>
      <Table caption="Earlier rollouts" columns={columns} rows={summaries} keyOf={({ id }) => id} />
    </section>
  );
}

function byText({ author, timeMs }: { readonly author: string | null; readonly timeMs: number }): string {
  return `${author === null ? '' : `by ${author} `}at ${timeText(timeMs)}`;
}

function failedText({ afterMs }: FailedInstance): string {
  return afterMs === null ? 'failed' : `failed after ${secondsText(afterMs / 1_000)}`;
}
