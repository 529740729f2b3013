import type { JSX } from 'preact';
import { whyOf } from './asked.ts';
import { Shown } from './shown.tsx';

/** The error of an action; nothing if it is null. */
export function Failure({ error }: { readonly error: unknown }): JSX.Element | null {
  if (error === null) return null;
  return (
    <p role="alert" class="between violated">
      <Shown text={whyOf(error)} />
    </p>
  );
}
