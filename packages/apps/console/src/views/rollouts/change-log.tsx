import { changeText, readChanges, type ChangeLine } from '@skerry/delivery';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { RolloutSource } from '../../io/rollouts.ts';
import { patience } from '../../io/write.ts';
import { linkTo } from '../../io/route.ts';
import { badgesOf } from '../../model/change-badges.ts';
import { numberText, timeText } from '../../model/text.ts';
import { useAsked } from '../../parts/asked.ts';
import { Preview, Shown } from '../../parts/shown.tsx';
import { State } from '../../parts/state.tsx';

const shownAtFirst = 5;
const shownMore = 50;
/** The page reads the newest writes again at each poll, so it limits their number. */
const entriesMax = 500;
const everyMs = 3_000;

/** The newest writes and rollouts of a prefix. The last apply alone would hide a hotfix that came after it. */
export function ChangeLog({
  source,
  prefix,
}: {
  readonly source: RolloutSource;
  readonly prefix: string;
}): JSX.Element {
  const [count, setCount] = useState(shownAtFirst);
  const read = async (): Promise<ChangeLine[]> =>
    readChanges(await source.database(), prefix, { ...patience, since: 0, entriesMax });
  const asked = useAsked(read, [prefix], { everyMs });
  const lines = asked.state === 'here' ? asked.value.filter(({ gap }) => gap === null).toReversed() : [];
  const gaps = asked.state === 'here' ? asked.value.flatMap(({ gap }) => gap ?? []) : [];
  return (
    <section class="card change-log" aria-labelledby="change-log">
      <h2 id="change-log">Latest changes</h2>
      {asked.state === 'waiting' && <p class="hint">Reading the changes…</p>}
      {asked.state === 'failed' && (
        <p role="alert">
          The changes cannot be read: <Shown text={asked.why} />.
        </p>
      )}
      {asked.state === 'here' && asked.value.length === 0 && <p>No change is recorded.</p>}
      <ol>
        {lines.slice(0, count).map((line, at) => (
          <Line key={at} line={line} />
        ))}
      </ol>
      {gaps.map(({ detail }) => (
        <p key={detail} class="hint">
          Changes may be missing: <Shown text={detail} />.
        </p>
      ))}
      <p class="buttons">
        {lines.length > count && (
          <button type="button" onClick={() => setCount(count + shownMore)}>
            Show more changes ({numberText(lines.length - count)} left)
          </button>
        )}
        <a href={linkTo('changes')}>Diffs and rollback</a>
      </p>
    </section>
  );
}

function Line({ line }: { readonly line: ChangeLine }): JSX.Element {
  const { timeMs, region } = line;
  return (
    <li>
      <span class="hint">
        {timeText(timeMs ?? Number.NaN)}
        {region !== null && <Shown text={` in ${region}`} />}
      </span>
      <span>
        {badgesOf(line).map(({ tone, text }) => (
          <span key={text}>
            <State tone={tone}>{text}</State>{' '}
          </span>
        ))}
        <Preview text={changeText(line)} lengthMax={600} />
      </span>
    </li>
  );
}
