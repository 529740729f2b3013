import type { RolloutOutcome } from '@skerry/delivery';
import type { JSX } from 'preact';
import { Names } from '../../parts/names.tsx';
import { GapList } from './gaps.tsx';

/** What the instances had reported when this page's abort or promotion finished. */
export function Outcome({ outcome }: { readonly outcome: RolloutOutcome }): JSX.Element {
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
