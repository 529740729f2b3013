import type { InstanceGroup, RegionInstances } from '@skerry/delivery';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { instanceCount, type InstanceKind, instanceKinds, kindOf } from '../../model/rollouts.ts';
import { countText, numberText } from '../../model/text.ts';
import { Preview, Shown } from '../../parts/shown.tsx';
import { State } from '../../parts/state.tsx';

/** How many regions, groups of a region and names of a group are drawn at first. A large fleet then costs no more than a small one. */
const shownAtFirst = { regions: 24, groups: 6, names: 8 } as const;
const shownMore = 200;

interface Marked {
  /** The process that made the last rollout fail. */
  readonly failed: string | null;
}

export function Instances({ regions, failed }: Marked & { readonly regions: readonly RegionInstances[] }): JSX.Element {
  const total = instanceCount(regions.flatMap(({ groups }) => groups));
  const [shown, more] = useFirst(regions, 'regions');
  return (
    <section class="card" aria-labelledby="instances">
      <h2 id="instances">{total === 0 ? 'No instance is registered' : countText(total, 'instance')}</h2>
      <div class="fleet">
        {total > 0 && shown.map((region) => <Region key={region.region} {...region} failed={failed} />)}
      </div>
      {more}
    </section>
  );
}

function Region({ region, reachable, groups, failed }: Marked & RegionInstances): JSX.Element {
  const kinds = instanceKinds
    .map((kind) => ({ kind, members: groups.filter((group) => kindOf(group) === kind.kind) }))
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
      {reachable === false && groups.length > 0 && <p class="hint">These reports may be outdated.</p>}
      <div class="fleet-bar" aria-hidden="true">
        {kinds.map(({ kind: { kind, symbol }, members }) => (
          <span key={kind} class={`kind ${kind}`} style={{ flexGrow: instanceCount(members) }}>
            {symbol} {numberText(instanceCount(members))}
          </span>
        ))}
      </div>
      {shown.map(({ kind, group }) => (
        <Group key={JSON.stringify([group.rollout, group.version, group.state])} {...{ kind, group, failed }} />
      ))}
      {more}
    </div>
  );
}

function Group({
  kind,
  group,
  failed,
}: Marked & { readonly kind: InstanceKind; readonly group: InstanceGroup }): JSX.Element {
  const { version, rollout, instances } = group;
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
        {rollout !== null && kind.kind !== 'candidate' && ' on the candidate'}{' '}
        <code class="hint" title="Version">
          <Preview text={version ?? 'no version yet'} lengthMax={16} />
        </code>
      </p>
      <ul>
        {shown.map(({ name, process, reason }) => (
          <li key={process} class={reason !== null || process === failed ? 'noted' : ''}>
            <Preview text={name} />
            {process === failed && ' (failed the rollout)'}
            {reason !== null && ': '}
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
