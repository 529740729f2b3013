import type { Difference } from '@skerry/client';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { withBypass } from '../../io/bypass.ts';
import type { Databases } from '../../io/databases.ts';
import { whyOf } from '../../parts/asked.ts';
import { Secret } from '../../parts/secret.tsx';
import { ManagedWarning } from '../keys/editor/managed.tsx';
import { outcomeTexts } from '../keys/outcome.ts';
import { Diff } from './diff.tsx';

interface RollbackProps {
  readonly name: string;
  readonly isSecret: boolean;
  readonly revision: number;
  readonly label: string;
  /** The message to record in the history. */
  readonly message: string;
  readonly region: string;
  readonly databases: Databases;
  readonly onWritten: () => void;
}

const patience = { as: 'bytes', blocking: false, timeoutMs: 5_000 } as const;
const texts = {
  ...outcomeTexts,
  applied: 'The key was rolled back. The change will replicate to the other regions.',
  refused: 'The key was not rolled back because it changed in the meantime.',
  expired: 'The key cannot be rolled back to this value, because its deadline has passed.',
  planned: '',
};

/** Shows what a rollback would change, and then writes it only if the key still has the version that the user saw. */
export function Rollback(props: RollbackProps): JSX.Element {
  const { name, isSecret, revision, label, message, region, databases, onWritten } = props;
  const [plan, setPlan] = useState<Difference<Uint8Array> | null>(null);
  const [status, setStatus] = useState('');
  const preview = async (): Promise<string> => {
    const db = await databases.ofRegion(region);
    const { changes, timeout, expired } = await db.rollback(name, { ...patience, revision, dryRun: true });
    setPlan(changes[0] ?? null);
    if (timeout) return outcomeTexts.notApplied;
    if (expired !== undefined) return texts.expired;
    return changes.length === 0 ? 'The key already has this value.' : '';
  };
  const write = async (ifVersion: string | null): Promise<string> => {
    setPlan(null);
    const db = await databases.ofRegion(region);
    const { outcome, expired } = await withBypass((bypass) =>
      db.rollback(name, { ...patience, ...bypass, revision, ifVersion, message }),
    );
    onWritten();
    return texts[expired === undefined ? outcome : 'expired'];
  };
  const report = (step: Promise<string>): void => void step.catch(whyOf).then(setStatus);
  return (
    <>
      {plan === null ? (
        <p class="buttons">
          <button type="button" onClick={() => report(preview())}>
            {label}
          </button>
        </p>
      ) : (
        <div class="between">
          <p>
            {plan.to === null
              ? 'Delete this key in all regions?'
              : 'Change the current value in all regions like this?'}
          </p>
          {plan.to !== null && plan.fromExpiresAtMs !== plan.toExpiresAtMs && (
            <p>
              {plan.toExpiresAtMs === undefined
                ? 'The key will no longer expire.'
                : `The key will expire at ${new Date(plan.toExpiresAtMs).toISOString()}.`}
            </p>
          )}
          <ManagedWarning name={name} database={() => databases.ofRegion(region)} />
          <Secret name={name} isSecret={isSecret}>
            <Diff name={name} label="Effect of the rollback" from={plan.from} to={plan.to} />
          </Secret>
          <p class="buttons">
            <button type="button" class="main" onClick={() => report(write(plan.version))}>
              Roll back
            </button>
            <button type="button" onClick={() => setPlan(null)}>
              Cancel
            </button>
          </p>
        </div>
      )}
      {status !== '' && <p role="status">{status}</p>}
    </>
  );
}
