import type { Overview, PrefixOverview } from '@skerry/delivery';
import { countText } from '@skerry/diagnosis';

/** The response of `/v1/access/self`. */
export interface Caller {
  readonly author: string | null;
  readonly isOn: boolean;
  readonly rules: readonly { readonly prefix: string; readonly allow: readonly string[] }[];
}

/** The prefixes that the token may read. It is `some` if the rights are unknown. */
export type Scope = 'all' | 'some' | 'none';

/** What the console knows about the applies, instances and rollouts of all prefixes. */
export type Fleet =
  | { readonly state: 'checking' }
  | { readonly state: 'unknown'; readonly why: string }
  | ({ readonly state: 'known'; readonly scope: Scope } & Overview);

export function scopeOf(caller: Caller | null): Scope {
  if (caller === null) return 'some';
  const readable = caller.rules.filter(({ allow }) => allow.includes('read'));
  if (!caller.isOn || readable.some(({ prefix }) => prefix === '')) return 'all';
  return readable.length === 0 ? 'none' : 'some';
}

/** One kind of problem, over all prefixes. */
export interface Concern {
  /** Such as "3 unhealthy instances". */
  readonly title: string;
  readonly tone: 'wrong' | 'soon';
  readonly count: number;
  /** The prefix with the highest count comes first. */
  readonly prefixes: readonly { readonly prefix: string; readonly count: number }[];
}

interface ConcernKind {
  readonly tone: Concern['tone'];
  readonly names: readonly [one: string, many?: string];
  readonly countIn: (overview: PrefixOverview) => number;
}

/** From the most to the least urgent. */
const concernKinds: readonly ConcernKind[] = [
  { tone: 'wrong', names: ['unhealthy instance'], countIn: ({ unhealthy }) => unhealthy },
  {
    tone: 'wrong',
    names: [
      'instance on which the stored version did not start',
      'instances on which the stored version did not start',
    ],
    countIn: ({ failedStarts }) => failedStarts?.length ?? 0,
  },
  { tone: 'wrong', names: ['crash-looping instance'], countIn: ({ crashLooping }) => crashLooping?.count ?? 0 },
  { tone: 'wrong', names: ['vanished instance'], countIn: ({ vanished }) => vanished?.count ?? 0 },
  {
    tone: 'wrong',
    names: ['missing instance'],
    countIn: ({ instances, expected }) => Math.max(0, expected - instances),
  },
  {
    tone: 'wrong',
    names: ['failed rollout that is still open', 'failed rollouts that are still open'],
    countIn: ({ rollout }) => Number(rollout.state === 'open' && rollout.failure !== null),
  },
  {
    tone: 'wrong',
    names: ['unattended rollout'],
    countIn: ({ rollout }) => Number(rollout.state === 'open' && rollout.unattended && rollout.failure === null),
  },
  {
    tone: 'soon',
    names: ['instance of unknown health', 'instances of unknown health'],
    countIn: ({ unknown }) => unknown,
  },
];

export function concernsOf(fleet: Fleet): Concern[] {
  if (fleet.state !== 'known') return [];
  return concernKinds.flatMap(({ tone, names, countIn }) => {
    const prefixes = fleet.prefixes
      .map((overview) => ({ prefix: overview.prefix, count: countIn(overview) }))
      .filter(({ count }) => count > 0)
      .toSorted((a, b) => b.count - a.count);
    const count = prefixes.reduce((sum, each) => sum + each.count, 0);
    return count === 0 ? [] : [{ title: countText(count, ...names), tone, count, prefixes }];
  });
}

/** Returns the reason why the console cannot see the health of any instance, or null if it can. */
export function blindnessOf(fleet: Fleet): string | null {
  if (fleet.state === 'unknown') return fleet.why;
  return fleet.state === 'known' && fleet.scope === 'none' ? 'your token may not read any prefix' : null;
}

/** The heading and the remark about instances for a cluster without incidents. Only a complete view without problems is "healthy". */
export function verdictOf(fleet: Fleet): { readonly heading: string; readonly remark: string } {
  const [worst] = concernsOf(fleet);
  if (worst !== undefined) return { heading: `Nodes are healthy, but the cluster has ${worst.title}`, remark: '' };
  if (fleet.state === 'checking' || (fleet.state === 'known' && !fleet.isComplete))
    return { heading: 'Checking the instances…', remark: '' };
  if (fleet.state === 'unknown' || fleet.scope === 'none')
    return { heading: 'Nodes are healthy, and the health of instances is unknown', remark: '' };
  const total = fleet.prefixes.reduce((sum, { instances }) => sum + instances, 0);
  const calm = total === 0 ? '' : `${countText(total, 'instance reports', 'instances report')} no problem.`;
  if (fleet.scope === 'all') return { heading: 'Cluster is healthy', remark: calm };
  return {
    heading: 'Nodes are healthy',
    remark: `${calm} Instances under prefixes that you may not read are unknown.`,
  };
}
