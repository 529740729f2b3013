import type { FailedInstance, OpenRollout, RolloutState, RolloutSummary } from '@skerry/delivery';
import { countText } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { rolloutCommand } from '../../model/commands.ts';
import { reasonText, type Step, stepsOf } from '../../model/rollouts.ts';
import { secondsText, timeText } from '../../model/text.ts';
import { Names } from '../../parts/names.tsx';
import { Shown } from '../../parts/shown.tsx';
import { State, type Tone } from '../../parts/state.tsx';

const tones: Readonly<Record<RolloutState, Tone>> = {
  running: 'soon',
  held: 'soon',
  promoted: 'well',
  aborted: 'wrong',
  undone: 'quiet',
};
const symbols: Readonly<Record<Step['state'], string>> = {
  passed: '✓',
  running: '◐',
  stalled: '!',
  waiting: '',
  stopped: '✕',
};

interface SummaryProps {
  readonly summary: RolloutSummary;
  /** Null if this rollout has ended. */
  readonly open: OpenRollout | null;
}

export function RolloutBadge({ summary, open }: SummaryProps): JSX.Element {
  const { state, stage, stages, failure } = summary;
  const where = stage === null || state === 'held' ? '' : ` in stage ${stage} of ${stages.length}`;
  if (open !== null && failure !== null) return <State tone="wrong">{`failed${where}, still open`}</State>;
  if (open?.unattended === true) return <State tone="wrong">{`unattended${where}`}</State>;
  return <State tone={tones[state]}>{state + where}</State>;
}

/** A rollout's author, its progress line, and how it ended. */
export function Summary({ prefix, summary, open }: SummaryProps & { readonly prefix: string }): JSX.Element {
  const { id, message, keyCount } = summary;
  return (
    <>
      <h2>
        {message === null ? 'Rollout without a message' : <Shown text={message} />}{' '}
        <span role="status">
          <RolloutBadge summary={summary} open={open} />
        </span>
      </h2>
      <p class="hint">
        <Shown text={`Started ${byText(summary)}`} /> · {countText(keyCount, 'key')}
        {open !== null && ` · each stage bakes for ${secondsText(open.settings.bakeMs / 1_000)}`} · ID{' '}
        <Shown text={id} />
      </p>
      <ol class="stages" aria-label="Stages">
        {stepsOf(summary, open).map(({ title, state, detail }, index) => (
          <li key={index} class={state} aria-current={state === 'running' || state === 'stalled' ? 'step' : undefined}>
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
      {open?.changesSchemas === true && (
        <div class="caveats">
          <p>
            This rollout also changes the schemas of the prefix. They take effect with the promotion, which needs the
            action <code>schema</code> on the prefix.
          </p>
        </div>
      )}
      <Ending summary={summary} />
      {open !== null && <Obstacles prefix={prefix} open={open} hasFailed={summary.failure !== null} />}
    </>
  );
}

interface ObstaclesProps {
  readonly prefix: string;
  readonly open: OpenRollout;
  readonly hasFailed: boolean;
}

/** Explains why an open rollout cannot finish, and lists the regions and keys that it does not test. */
function Obstacles({ prefix, open, hasFailed }: ObstaclesProps): JSX.Element {
  const { hotfix, unattended, settings, leftOut, gaps, tally, stages } = open;
  const abort = <code class="command">{rolloutCommand('abort', prefix)}</code>;
  const resume = rolloutCommand('resume', prefix, settings.hasGate ? { flags: '--gate COMMAND' } : {});
  const isLost = hasFailed || hotfix !== null;
  // The progress line counts the stopped instances while a stage runs.
  const stopped = stages.some(({ state }) => state === 'running') ? 0 : tally.stopped;
  return (
    <>
      {hotfix !== null && (
        <p class="between violated" role="alert">
          <Shown text={`The rollout cannot succeed: ${hotfix}.`} />
        </p>
      )}
      {(unattended || isLost) && (
        <div class="between">
          {unattended && (
            <p>
              <strong>This rollout is unattended.</strong> Its controller has stopped, so it will not advance or end by
              itself.
            </p>
          )}
          {!isLost && (
            <p>
              To continue it, run <code class="command">{resume}</code>
              {settings.hasGate && ' with the command of its gate, which is not stored'}
            </p>
          )}
          <p>To end it, run {abort}</p>
        </div>
      )}
      <div class="hint">
        <Names label="Left out as unreachable" names={leftOut} />
        <Names
          label="Changed keys that no instance runs yet"
          names={isLost ? [] : open.untested.filter((key) => !gaps.keys.includes(key))}
        />
        {stopped > 0 && <p>{countText(stopped, 'selected instance')} stopped cleanly.</p>}
      </div>
    </>
  );
}

function Ending({ summary }: { readonly summary: RolloutSummary }): JSX.Element {
  const { failure, abort, promotion, untested } = summary;
  // If an operator aborted the rollout, show the operator's own reason instead of the standard text.
  const isByOperator = summary.reason === 'operator';
  const reason = isByOperator ? null : reasonText(summary.reason);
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
          <Shown text={`Aborted ${byText(abort)}${failure === null || isByOperator ? `: ${abort.reason}` : ''}`} />.{' '}
          {promotion === null && 'The rollout did not change the stored values.'}
        </p>
      )}
      {promotion !== null && (
        <p>
          <Shown text={`Promoted ${byText(promotion)}`} />.{' '}
          {abort !== null && 'The abort was concurrent, so the promotion stands.'}
        </p>
      )}
      {reason !== null && (
        <p>
          Reason: <Shown text={reason} />.
        </p>
      )}
      <div class="caveats">
        <Names label="Promoted without a test" names={untested} />
      </div>
    </>
  );
}

function byText({ author, timeMs }: { readonly author: string | null; readonly timeMs: number }): string {
  return `${author === null ? '' : `by ${author} `}at ${timeText(timeMs)}`;
}

function failedText({ afterMs }: FailedInstance): string {
  return afterMs === null ? 'failed' : `failed after ${secondsText(afterMs / 1_000)}`;
}
