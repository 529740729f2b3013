import type { Field, Plan, UnionField } from './layout.ts';
import { answerLayout, operationLayout, writeIdLayout } from './layouts.ts';

/** A layout that `npm run generate` writes a codec for, in `hot-codecs.ts`. */
export interface HotLayout {
  readonly plan: Plan;
  /** The kind and tag if the layout is an alternative of a union, or null if it is a record. */
  readonly alternative: { readonly kind: string; readonly tag: number } | null;
}

/** The layouts that make up nearly all traffic. */
export const hotLayouts: Readonly<Record<'Get' | 'Set' | 'WriteId' | 'KeyAnswer', HotLayout>> = {
  Get: alternativeOf(operationLayout, 'get'),
  Set: alternativeOf(operationLayout, 'set'),
  WriteId: { plan: writeIdLayout.plan, alternative: null },
  KeyAnswer: alternativeOf(answerLayout, 'key'),
};

function alternativeOf({ alternatives }: Pick<UnionField<never>, 'alternatives'>, kind: string): HotLayout {
  const { tag, plan } = Object.values(alternatives).find((one) => one.kind === kind) as (typeof alternatives)[number];
  return { plan, alternative: { kind, tag } };
}

/** Returns a signature of everything in a layout that the generated code depends on. */
export function shapeOf({ plan, alternative }: HotLayout): string {
  const fields = plan.map(({ key, optional, added }) => `${key}${added ? '+' : optional ? '?' : ''}`);
  return [alternative?.tag ?? '-', ...fields].join(' ');
}

export function fieldAt({ plan }: HotLayout, position: number): Field<unknown> {
  return plan[position]?.field as Field<unknown>;
}
