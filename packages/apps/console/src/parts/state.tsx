import type { ComponentChildren, JSX } from 'preact';

export type Tone = 'well' | 'soon' | 'wrong' | 'quiet';

/** A status badge. Its text must be clear without the colour. */
export function State({ tone, children }: { readonly tone: Tone; readonly children: ComponentChildren }): JSX.Element {
  return <span class={`state ${tone}`}>{children}</span>;
}
