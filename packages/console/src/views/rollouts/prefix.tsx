import type { JSX } from 'preact';
import { needsFinalization, type RolloutSource } from '../../io/rollouts.ts';
import { whyOf } from '../../parts/asked.ts';
import { Shown } from '../../parts/shown.tsx';
import { Actions } from './actions.tsx';
import { Candidate } from './candidate.tsx';
import { Instances } from './instances.tsx';
import { useLiveStatus } from './live-status.ts';
import { HowToStart, NotFinalized } from './notices.tsx';
import { EarlierRollouts, Summary } from './summary.tsx';

interface PrefixProps {
  readonly source: RolloutSource;
  readonly prefix: string;
}

export function PrefixPage({ source, prefix }: PrefixProps): JSX.Element {
  const { status, lastOpen, error } = useLiveStatus(source, prefix);
  if (needsFinalization(error)) return <NotFinalized />;
  const problem = error !== null && (
    <p class="between" role="alert">
      {status === null ? 'The rollouts cannot be read' : 'This page is out of date'}: <Shown text={whyOf(error)} />.
    </p>
  );
  if (status === null) return problem || <p class="hint">Reading the rollouts…</p>;
  const { open, summaries, regions } = status;
  const [latest, ...earlier] = summaries;
  return (
    <>
      {problem}
      {latest === undefined ? (
        <HowToStart title="This prefix has had no rollout" />
      ) : (
        <section key={latest.id} class="card" aria-labelledby="latest-rollout">
          <Summary summary={latest} open={open} />
          <Actions source={source} prefix={prefix} id={latest.id} isOpen={open?.id === latest.id} />
        </section>
      )}
      <Instances regions={regions} failed={latest?.failure?.process ?? null} />
      {lastOpen !== null && lastOpen.id === latest?.id && (
        <Candidate key={`diff ${lastOpen.id}`} source={source} prefix={prefix} rollout={lastOpen} />
      )}
      {earlier.length > 0 && <EarlierRollouts summaries={earlier} />}
    </>
  );
}
