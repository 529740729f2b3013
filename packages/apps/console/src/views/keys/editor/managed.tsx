import type { Client } from '@skerry/client';
import { findApplied } from '@skerry/delivery';
import type { JSX } from 'preact';
import { useAsked } from '../../../parts/asked.ts';
import { useDebounced } from '../../../parts/debounced.ts';
import { AppliedBy, OnCommit } from '../../../parts/last-apply.tsx';
import { Shown } from '../../../parts/shown.tsx';

interface ManagedProps {
  readonly name: string;
  readonly database: () => Promise<Client>;
}

/** Warns if `skerry apply` manages the key. */
export function ManagedWarning({ name, database }: ManagedProps): JSX.Element | null {
  const key = useDebounced(name);
  const asked = useAsked(async () => (key === '' ? null : findApplied(await database(), key)), [key]);
  if (asked.state === 'failed')
    return <p class="hint">It is unknown whether skerry apply manages this key: {asked.why}.</p>;
  if (asked.state === 'waiting' || asked.value === null) return null;
  const { prefix, commit } = asked.value;
  return (
    <p class="between" role="status">
      <strong>This key is managed by skerry apply.</strong> The prefix{' '}
      <code>
        <Shown text={prefix} />
      </code>{' '}
      was last changed by an apply <AppliedBy {...asked.value} />. {commit && <OnCommit {...commit} />} This change will
      count as drift and stop the next apply, unless you also change the file.
    </p>
  );
}
