import type { JSX } from 'preact';
import { shellWord } from '../../model/commands.ts';

export function HowToStart({
  title,
  prefix = 'PREFIX',
}: {
  readonly title: string;
  readonly prefix?: string;
}): JSX.Element {
  return (
    <section class="card">
      <h2>{title}</h2>
      <ol>
        <li>
          Register instances with <code>skerry agent</code>, or with the option <code>rollout</code> of{' '}
          <code>bindConfig</code>.
        </li>
        <li>
          Start a rollout:{' '}
          <code class="command">{`skerry apply DIRECTORY --prefix ${shellWord(prefix)} --stages 1,25%,100%`}</code>
        </li>
      </ol>
    </section>
  );
}
