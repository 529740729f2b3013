import { guideOf } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { linkTo } from '../io/route.ts';
import type { Fleet } from '../model/fleet.ts';
import { AppliedBy, OnCommit } from '../parts/last-apply.tsx';
import { RuleNotices } from '../parts/rules.tsx';
import { Shown } from '../parts/shown.tsx';
import type { ViewProps } from './props.ts';
import { ChangeLog } from './rollouts/change-log.tsx';
import { PrefixPage } from './rollouts/prefix.tsx';
import { Prefixes } from './rollouts/prefixes.tsx';

/** Shows the overview of all prefixes, or the prefix that the URL names. */
export function RolloutsView({ cluster, fleet, nodes, databases, rest }: ViewProps): JSX.Element {
  const region = guideOf(cluster)?.region ?? '';
  const source = { nodes, database: () => databases.ofRegion(region) };
  if (rest === '')
    return (
      <div class="rollouts">
        <h1>Rollouts</h1>
        <p>
          A rollout gives a change to a few instances first, and stops it if they become unhealthy. This overview is as
          seen from {region}.
        </p>
        <Prefixes fleet={fleet} database={source.database} />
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
      <LastApplyOf fleet={fleet} prefix={rest} />
      <RuleNotices database={source.database} name={rest} isPrefix />
      <ChangeLog key={`changes ${region} ${rest}`} source={source} prefix={rest} />
      <PrefixPage key={`${region} ${rest}`} source={source} prefix={rest} />
    </div>
  );
}

function LastApplyOf({ fleet, prefix }: { readonly fleet: Fleet; readonly prefix: string }): JSX.Element | null {
  const applied = fleet.state === 'known' ? fleet.prefixes.find((row) => row.prefix === prefix)?.applied : null;
  if (applied == null) return null;
  if (applied === 'unreadable') return <p>The last apply is unknown, because this release cannot read its record.</p>;
  return (
    <p>
      An apply last changed this prefix <AppliedBy {...applied} />. {applied.commit && <OnCommit {...applied.commit} />}
    </p>
  );
}
