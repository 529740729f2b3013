import type { JSX } from 'preact';
import { timeText } from '../model/text.ts';

/** The time at which a value expires. */
export function Deadline({ atMs }: { readonly atMs: number }): JSX.Element {
  return <time dateTime={new Date(atMs).toISOString()}>{timeText(atMs)}</time>;
}
