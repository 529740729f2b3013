import { SkerryError } from '@skerry/client';
import type { JSX } from 'preact';
import { withCommand } from '../../model/commands.ts';
import { whyOf } from '../../parts/asked.ts';
import { Shown } from '../../parts/shown.tsx';

export interface Problem {
  /** `planned`: only the diff of an undo was requested, so nothing can have changed. */
  readonly done: 'aborted' | 'promoted' | 'undone' | 'planned';
  readonly error: unknown;
}

/** Explains why a command was refused, or reports that its outcome is unknown. */
export function ProblemAlert({ prefix, done, error }: Problem & { readonly prefix: string }): JSX.Element {
  const { text, command } = withCommand(whyOf(error), prefix);
  return (
    <p class="between violated" role="alert">
      <Shown text={verdictText({ done, error }, text)} />
      {command === null ? '.' : ' '}
      {command !== null && <code class="command">{command}</code>}
    </p>
  );
}

function verdictText({ done, error }: Problem, why: string): string {
  if (done === 'planned') return `The rollout cannot be undone: ${why}`;
  if (error instanceof SkerryError && error.code === 'FORBIDDEN') {
    const action = ['schema', 'bypass'].find((each) => each === error.details.action) ?? 'write';
    return `The rollout was not ${done}, because your token needs "${action}" on the whole prefix (${error.detail})`;
  }
  if (error instanceof SkerryError && !error.definite)
    return `The rollout may have been ${done}: ${why}. The result appears here when the region responds`;
  return `The rollout was not ${done}: ${why}`;
}
