import type { OpenRollout, RolloutOutcome, RolloutSummary } from '@skerry/delivery';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { type RolloutCommand, type RolloutSource, sendCommand } from '../../io/rollouts.ts';
import { isPromotable } from '../../model/rollouts.ts';
import { useMay } from '../../parts/rights.ts';
import { Confirmation } from './confirmation.tsx';
import { GapList, hasGaps } from './gaps.tsx';
import { type Problem, ProblemAlert } from './problem.tsx';
import { Names } from '../../parts/names.tsx';

type Kind = RolloutCommand['kind'];

const texts = {
  abort: { verb: 'Abort', done: 'aborted', waiting: 'Aborting, and waiting for the instances to return…' },
  promote: { verb: 'Promote', done: 'promoted', waiting: 'Waiting for the instances to confirm their health…' },
} as const;

interface ActionsProps {
  readonly source: RolloutSource;
  readonly prefix: string;
  readonly summary: RolloutSummary;
  /** Null once the rollout has ended. */
  readonly open: OpenRollout | null;
}

/** The buttons of an open rollout. Their result stays visible after the rollout has ended. */
export function Actions({ source, prefix, summary, open }: ActionsProps): JSX.Element {
  const mayChange = useMay('change', prefix);
  const maySetSchemas = useMay('changeSchemas', prefix);
  const canAbort = open !== null && mayChange;
  const canPromote = canAbort && isPromotable(summary, open) && (maySetSchemas || !open.changesSchemas);
  const [reason, setReason] = useState('');
  const [asked, setAsked] = useState<Kind | null>(null);
  const [pending, setPending] = useState<readonly RolloutCommand[]>([]);
  const [problem, setProblem] = useState<Problem | null>(null);
  const [outcome, setOutcome] = useState<RolloutOutcome | null>(null);
  const opener = useRef<HTMLButtonElement | null>(null);
  const close = (): void => {
    setAsked(null);
    opener.current?.focus();
  };
  const send = (command: RolloutCommand): void => {
    close();
    if (pending.some(({ kind }) => kind === command.kind)) return;
    setPending((commands) => [...commands, command]);
    void sendCommand(source, { prefix, id: summary.id }, command)
      .then(setOutcome, (error: unknown) => setProblem({ done: texts[command.kind].done, error }))
      .finally(() => setPending((commands) => commands.filter((each) => each !== command)));
  };
  // The buttons stay enabled during a command, so that a slow promotion does not block an abort.
  const button = (kind: Kind): JSX.Element => (
    <button
      type="button"
      class={kind === 'abort' ? 'danger' : ''}
      aria-expanded={asked === kind}
      onClick={({ currentTarget }) => {
        opener.current = currentTarget;
        setProblem(null);
        setAsked(kind);
      }}
    >
      {texts[kind].verb}…
    </button>
  );
  const waiting = pending.at(-1)?.kind;
  return (
    <>
      {open !== null && !(canPromote && asked === 'promote') && <GapList gaps={open.gaps} />}
      {(open !== null || waiting === 'abort') && (
        <p class="buttons">
          {canAbort && button('abort')}
          {canPromote && button('promote')}
          <span role="status">{waiting !== undefined && texts[waiting].waiting}</span>
        </p>
      )}
      {open !== null && asked === 'abort' && (
        <Confirmation
          question="Abort this rollout? Its instances are told to return to the stored values."
          verb="Abort"
          isDangerous
          field={{ label: 'Reason (optional)', text: reason, onInput: setReason }}
          onConfirm={() => send({ kind: 'abort', reason: reason.trim() })}
          onCancel={close}
        />
      )}
      {canPromote && asked === 'promote' && (
        <Confirmation
          question={`Promote this rollout? Every reader in every region receives the change${open.changesSchemas ? ', and the new schemas take effect' : ''}.`}
          verb={hasGaps(open.gaps) ? 'Promote untested' : 'Promote'}
          isDangerous={hasGaps(open.gaps)}
          onConfirm={() => send({ kind: 'promote', hasSeenGaps: hasGaps(open.gaps) })}
          onCancel={close}
        >
          <GapList gaps={open.gaps} />
        </Confirmation>
      )}
      {open !== null && problem !== null && <ProblemAlert prefix={prefix} {...problem} />}
      {outcome !== null && <Outcome outcome={outcome} />}
    </>
  );
}

/** What the instances had reported when this page's abort or promotion finished. */
function Outcome({ outcome }: { readonly outcome: RolloutOutcome }): JSX.Element {
  const { state, returned, returning, stuck, unknown, stopped, unchecked, gaps } = outcome;
  return (
    <div role="status" aria-label="Outcome">
      {state === 'aborted' ? (
        <>
          <Names label="Back on the stored values after the abort" names={returned} />
          <Names label="Returning to the stored values" names={returning} />
          <div class="caveats wrong">
            <Names label="Stuck after the abort" names={stuck.map(({ name, reason }) => `${name} (${reason})`)} />
            <Names label="Not known to be back" names={unknown} />
          </div>
        </>
      ) : (
        <>
          {/* The untested keys are omitted here, because the summary lists them. */}
          <GapList gaps={{ keys: [], instances: gaps.instances }} />
          <Names label="Counted without a health check" names={unchecked} />
        </>
      )}
      <Names label="Stopped cleanly during the rollout" names={stopped} />
    </div>
  );
}
