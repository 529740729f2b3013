import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { Chaos } from '../io/chaos.ts';
import { linkTo } from '../io/route.ts';
import { Outage } from './try/outage.tsx';
import { Partition } from './try/partition.tsx';
import { Replication } from './try/replication.tsx';
import { Scaling } from './try/scaling.tsx';
import type { ViewProps } from './props.ts';

const demonstrations = [
  { name: '', title: 'Replication', component: Replication },
  { name: 'scaling', title: 'Scaling', component: Scaling },
  { name: 'partition', title: 'Network partition', component: Partition },
  { name: 'outage', title: 'Datacenter outage', component: Outage },
] as const;

/** Demonstrations for a dev cluster. They make real client calls, and inject the same faults as `skerry chaos`. */
export function TryView({ cluster, nodes, databases, rest }: ViewProps): JSX.Element {
  const chaos = useMemo(() => new Chaos(nodes), [nodes]);
  const props = { cluster, nodes, databases, chaos };
  const shown = demonstrations.find(({ name }) => name === rest) ?? demonstrations[0];
  return (
    <>
      <h1>Try it</h1>
      <nav class="tabs" aria-label="Demonstrations">
        {demonstrations.map((each) => (
          <a key={each.name} href={linkTo('try', each.name)} aria-current={each === shown ? 'page' : undefined}>
            {each.title}
          </a>
        ))}
      </nav>
      <shown.component {...props} />
    </>
  );
}
