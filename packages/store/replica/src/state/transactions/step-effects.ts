import { stampCounterMax, type Stamp } from '@skerry/crdt';

/** How a step changes its key: not at all, by a write that any later timestamp replaces, or by one that merges. */
export const stepEffects = ['none', 'replaces', 'merges'] as const;
export type StepEffect = (typeof stepEffects)[number];

/** Each step has its own timestamp, so that it wins over the earlier steps on its key. */
export function stampOfStep({ wallMs, counter, replica }: Stamp, index: number): Stamp {
  const perMs = stampCounterMax + 1;
  return { wallMs: wallMs + Math.floor((counter + index) / perMs), counter: (counter + index) % perMs, replica };
}
