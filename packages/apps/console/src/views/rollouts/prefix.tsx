import type { JSX } from 'preact';
import type { OpenRollout, RolloutStatus } from '@skerry/delivery';
import { useEffect, useState } from 'preact/hooks';
import { type RolloutSource, followStatus } from '../../io/rollouts.ts';
import { whyOf } from '../../parts/asked.ts';
import { Shown } from '../../parts/shown.tsx';
import { Actions } from './actions.tsx';
import { RolloutChanges } from './changes.tsx';
import { EarlierRollouts } from './earlier.tsx';
import { Instances } from './instances.tsx';
import { HowToStart } from './notices.tsx';
import { Summary } from './summary.tsx';
import { Undo } from './undo.tsx';

interface LiveStatus {
  /** Null until the first status arrives. It stays during an error. */
  readonly status: RolloutStatus | null;
  /** The last open rollout that this page saw. Its candidate is deleted from the store when it ends. */
  readonly lastOpen: OpenRollout | null;
  /** Why the status is not updated; null while it is. */
  readonly error: unknown;
}

const againMs = 2_000;

interface PrefixProps {
  readonly source: RolloutSource;
  readonly prefix: string;
}

export function PrefixPage({ source, prefix }: PrefixProps): JSX.Element {
  const { status, lastOpen, error } = useLiveStatus(source, prefix);
  const problem = error !== null && (
    <p class="between" role="alert">
      {status === null ? 'The rollouts cannot be read' : 'This page is out of date'}: <Shown text={whyOf(error)} />.
    </p>
  );
  if (status === null) return problem || <p class="hint">Reading the rollouts…</p>;
  const { open, summaries, regions, headcount, backlog } = status;
  const [latest, ...earlier] = summaries;
  const place = { source, prefix };
  return (
    <>
      {problem}
      {latest === undefined ? (
        <HowToStart title="This prefix has had no rollout" prefix={prefix} />
      ) : (
        <section key={latest.id} class="card" aria-label="Latest rollout">
          <Summary prefix={prefix} summary={latest} open={open?.id === latest.id ? open : null} />
          <Actions {...place} summary={latest} open={open?.id === latest.id ? open : null} />
          <Undo {...place} summary={latest} />
        </section>
      )}
      <Instances
        prefix={prefix}
        regions={regions}
        expected={headcount.expected}
        backlog={backlog}
        trouble={status}
        failed={latest?.failure?.process ?? null}
        openId={open?.id ?? null}
      />
      {latest !== undefined && (
        <RolloutChanges
          key={`diff ${latest.id}`}
          {...place}
          summary={latest}
          seen={lastOpen?.id === latest.id ? lastOpen : null}
        />
      )}
      {earlier.length > 0 && <EarlierRollouts {...place} summaries={earlier} />}
    </>
  );
}

/** Follows the status of a prefix, and starts again when the stream ends or fails. */
function useLiveStatus(source: RolloutSource, prefix: string): LiveStatus {
  const [live, setLive] = useState<LiveStatus>({ status: null, lastOpen: null, error: null });
  useEffect(() => {
    const stop = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const follow = async (): Promise<void> => {
      try {
        for await (const status of followStatus(source, prefix, stop.signal))
          setLive(({ lastOpen }) => ({ status, lastOpen: status.open ?? lastOpen, error: null }));
      } catch (error) {
        if (!stop.signal.aborted) setLive((known) => ({ ...known, error }));
      }
      if (!stop.signal.aborted) timer = setTimeout(() => void follow(), againMs);
    };
    void follow();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [prefix]);
  return live;
}
