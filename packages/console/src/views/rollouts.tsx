import type { JSX } from 'preact';
import { linkTo } from '../io/route.ts';
import { guideOf } from '../model/cluster.ts';
import { Shown } from '../parts/shown.tsx';
import type { ViewProps } from './props.ts';
import { PrefixPage } from './rollouts/prefix.tsx';
import { Prefixes } from './rollouts/prefixes.tsx';

/** The prefixes that have instances or rollouts, or the prefix that the address names. */
export function RolloutsView({ cluster, fleet, nodes, databases, rest }: ViewProps): JSX.Element {
  const region = guideOf(cluster)?.region ?? '';
  const source = { nodes, database: () => databases.ofRegion(region) };
  if (rest === '')
    return (
      <div class="rollouts">
        <h1>Rollouts</h1>
        <p>A rollout gives a change to a few instances first, and stops it if they become unhealthy.</p>
        <Prefixes key={region} source={source} fleet={fleet} />
      </div>
    );
  return (
    <div class="rollouts">
      <h1>
        Rollouts of <Shown text={rest} />
      </h1>
      <p class="hint">
        As seen from {region}. <a href={linkTo('rollouts')}>All prefixes</a>
      </p>
      <PrefixPage key={`${region} ${rest}`} source={source} prefix={rest} />
    </div>
  );
}
