import { countText } from '@skerry/diagnosis';
import { Fragment, type JSX } from 'preact';
import { linkTo } from '../io/route.ts';
import { blindnessOf, type Concern, concernsOf, type Fleet } from '../model/fleet.ts';
import { queryOf } from '../model/prefixes.ts';
import { numberText } from '../model/text.ts';
import { Preview } from './shown.tsx';

const prefixesShownMax = 4;

/** The lines about instances and rollouts that every view shows. */
export function FleetBanner({ fleet }: { readonly fleet: Fleet }): JSX.Element {
  const blindness = blindnessOf(fleet);
  return (
    <>
      {concernsOf(fleet).map((concern) => (
        <ConcernLine key={concern.title} {...concern} />
      ))}
      {blindness !== null && (
        <p class="quiet">
          The health of instances and rollouts is unknown: <Preview text={blindness} lengthMax={200} />.
        </p>
      )}
    </>
  );
}

function ConcernLine({ title, tone, count: total, prefixes }: Concern): JSX.Element {
  const hasCounts = prefixes.length > 1 && total > prefixes.length;
  const more = prefixes.length - prefixesShownMax;
  return (
    <p class={tone}>
      <strong>{title}</strong> under{' '}
      {prefixes.slice(0, prefixesShownMax).map(({ prefix, count }, index) => (
        <Fragment key={prefix}>
          {index > 0 && ', '}
          <a href={linkTo('rollouts', prefix)}>
            <Preview text={prefix} />
          </a>
          {hasCounts && ` (${numberText(count)})`}
        </Fragment>
      ))}
      {more > 0 && (
        <>
          {' '}
          and{' '}
          <a href={`${linkTo('rollouts')}?${queryOf({ group: 'problems', text: '' })}`}>
            {countText(more, 'more prefix', 'more prefixes')}
          </a>
        </>
      )}
    </p>
  );
}
