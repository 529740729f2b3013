import type { Gaps, UntestedInstance } from '@skerry/delivery';
import type { JSX } from 'preact';
import { Names } from '../../parts/names.tsx';

const whyTexts: Readonly<Record<Exclude<UntestedInstance['why'], 'other-prefix'>, string>> = {
  unreachable: 'unreachable',
  unhealthy: 'unhealthy',
  gone: 'gone',
  unchecked: 'no health check',
  'not-selected': 'has not baked it',
};

export function hasGaps({ keys, instances }: Gaps): boolean {
  return keys.length > 0 || instances.length > 0;
}

/** Lists the keys that a promotion would deliver untested, and the instances that would run them. */
export function GapList({ gaps }: { readonly gaps: Gaps }): JSX.Element | null {
  if (!hasGaps(gaps)) return null;
  const namesOf = (isElsewhere: boolean): string[] =>
    gaps.instances.filter(({ why }) => (why === 'other-prefix') === isElsewhere).map(nameOf);
  return (
    <div class="caveats" role="group" aria-label="Untested">
      <Names label="Untested keys" names={gaps.keys} />
      <Names label="Instances that would run them" names={namesOf(false)} />
      <Names label="Instances under other prefixes, which no stage can select" names={namesOf(true)} />
    </div>
  );
}

function nameOf({ name, region, prefix, why }: UntestedInstance): string {
  const remark = why === 'other-prefix' ? `under ${prefix}` : whyTexts[why];
  return `${name} (${region === null ? '' : `${region}, `}${remark})`;
}
