import type { PlanJson } from '../../support/stored-plans.ts';

/** Returns a name such as `splits+bank-17`. */
export function planNameOf({ options, seed }: PlanJson): string {
  return `${options.join('+')}-${seed}`;
}

/** Returns the options in `splits+bank` or `splits+bank-17`. `any` has none, so that each seed draws a combination. */
export function optionsOfName(name: string): string[] {
  return name === 'any' ? [] : name.replace(/-\d+$/, '').split('+');
}
