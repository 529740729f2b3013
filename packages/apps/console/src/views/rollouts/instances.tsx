import { backlogText, troubleNotes, type Backlog, type InstanceGroup, type RegionInstances } from '@skerry/delivery';
import type { Trouble } from '@skerry/delivery-records';
import { countText } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { shellWord } from '../../model/commands.ts';
import { instanceCount, type InstanceKind, instanceKinds, kindOf } from '../../model/rollouts.ts';
import { numberText, timeText } from '../../model/text.ts';
import { Names } from '../../parts/names.tsx';
import { Preview, Shown } from '../../parts/shown.tsx';
import { State } from '../../parts/state.tsx';

/** How many regions, groups of a region and names of a group are drawn at first. A large fleet then costs no more than a small one. */
const shownAtFirst = { regions: 24, groups: 6, names: 8 } as const;
const shownMore = 200;

interface Marked {
  /** The process that made the last rollout fail. */
  readonly failed: string | null;
  /** The ID of the open rollout. */
  readonly openId: string | null;
}

interface InstancesProps extends Marked {
  readonly prefix: string;
  readonly regions: readonly RegionInstances[];
  readonly expected: number;
  readonly backlog: Backlog;
  readonly trouble: Trouble;
}

export function Instances({ prefix, regions, expected, backlog, trouble, ...marked }: InstancesProps): JSX.Element {
  const all = regions.flatMap(({ groups }) => groups).flatMap(({ instances }) => instances);
  const total = all.length;
  const unchecked = all.filter(({ hasCheck }) => !hasCheck).map(({ name }) => name);
  const [shown, more] = useFirst(regions, 'regions');
  return (
    <section class="card" aria-labelledby="instances">
      <h2 id="instances">{total === 0 ? 'No instance is registered' : countText(total, 'instance')}</h2>
      {total < expected && (
        <p>
          <State tone="wrong">{numberText(expected - total)} missing</State> The prefix expects{' '}
          {countText(expected, 'instance')}, so <code>skerry apply</code> starts no rollout of it. If its service was
          retired, run <code class="command">{`skerry apply --forget --prefix ${shellWord(prefix)}`}</code>
        </p>
      )}
      {troubleNotes(trouble, timeText).map(({ title, text, advice }) => (
        <p key={title}>
          <State tone="wrong">{title}</State> <Shown text={text} />. {advice}
        </p>
      ))}
      {backlog.count > 0 && (
        <p class="between" role="status">
          <Shown text={backlogText(backlog)} />.
        </p>
      )}
      <div class="fleet">
        {total > 0 && shown.map((region) => <Region key={region.region} {...region} {...marked} />)}
      </div>
      {more}
      <div class="hint fleet-notes">
        <Names label="Without a health check" names={unchecked} />
      </div>
    </section>
  );
}

function Region({ region, reachable, groups, failed, openId }: Marked & RegionInstances): JSX.Element {
  const kinds = instanceKinds
    .map((kind) => ({ kind, members: groups.filter((group) => kindOf(group, openId) === kind.kind) }))
    .filter(({ members }) => members.length > 0);
  const [shown, more] = useFirst(
    kinds.flatMap(({ kind, members }) => members.map((group) => ({ kind, group }))),
    'groups',
  );
  return (
    <div role="group" aria-label={region}>
      <h3>
        <Shown text={region} /> <span class="hint">{countText(instanceCount(groups), 'instance')}</span>{' '}
        {reachable === false && <State tone="wrong">unreachable</State>}
      </h3>
      <div class="fleet-bar" aria-hidden="true">
        {kinds.map(({ kind: { kind, symbol }, members }) => (
          <span key={kind} class={`kind ${kind}`} style={{ flexGrow: instanceCount(members) }}>
            {symbol} {numberText(instanceCount(members))}
          </span>
        ))}
      </div>
      {shown.map(({ kind, group }) => (
        <Group
          key={JSON.stringify([group.rollout, group.version, group.state, group.via, group.unknown])}
          {...{ kind, group, failed }}
        />
      ))}
      {more}
    </div>
  );
}

function Group({
  kind,
  group,
  failed,
}: Pick<Marked, 'failed'> & { readonly kind: InstanceKind; readonly group: InstanceGroup }): JSX.Element {
  const { version, rollout, via, unknown, instances } = group;
  const [shown, more] = useFirst(
    instances.toSorted((a, b) => Number(b.process === failed) - Number(a.process === failed)),
    'names',
  );
  return (
    <div class="fleet-group">
      <p>
        <span class={`kind ${kind.kind}`} aria-hidden="true">
          {kind.symbol}
        </span>{' '}
        {numberText(instances.length)} {kind.label}
        {rollout !== null && (kind.kind === 'unhealthy' || kind.kind === 'baking') && ' on the candidate'}
        {via !== null && <Shown text={`, via ${via}`} />}
        {unknown && ', last seen on'}{' '}
        <code class="hint" title="Version">
          <Preview text={version ?? 'no version yet'} lengthMax={16} />
        </code>
      </p>
      <ul>
        {shown.map(({ name, process, reason }) => (
          <li key={process} class={reason !== null || process === failed ? 'noted' : ''}>
            <Preview text={name} />
            {process === failed && ' (failed the rollout)'}
            {reason !== null && (unknown ? ' last reported: ' : ': ')}
            {reason !== null && <Preview text={reason} lengthMax={300} />}
          </li>
        ))}
      </ul>
      {more}
    </div>
  );
}

/** Returns the first items, and the button that shows more of them. */
function useFirst<T>(items: readonly T[], what: keyof typeof shownAtFirst): [readonly T[], JSX.Element | false] {
  const [count, setCount] = useState<number>(shownAtFirst[what]);
  const more = items.length > count && (
    <button type="button" class="hint" onClick={() => setCount(count + shownMore)}>
      Show more {what} ({numberText(items.length - count)} left)
    </button>
  );
  return [items.slice(0, count), more];
}
