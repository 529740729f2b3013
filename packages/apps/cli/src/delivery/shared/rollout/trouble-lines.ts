import { latestChangeText, troubleNotes, type LatestChange } from '@skerry/delivery';
import type { Trouble } from '@skerry/delivery-records';
import { shorten, visible } from '../../../shared/output/format.ts';

const changeLengthMax = 300;

export function timeText(timeMs: number): string {
  return new Date(timeMs).toJSON() ?? 'an unknown time';
}

/** One complete line for each kind of trouble that the prefix has. */
export function troubleLines(
  row: Trouble & { readonly prefix: string; readonly latestChange?: LatestChange },
  { withAdvice = false }: { readonly withAdvice?: boolean } = {},
): string[] {
  return troubleNotes(row, timeText).map(
    ({ title, text, advice }) => `${title}: ${visible(`${row.prefix}: ${text}`)}\n${withAdvice ? `${advice}\n` : ''}`,
  );
}

/** A complete line, or nothing if the change was not read. */
export function latestChangeLine(row: { readonly prefix: string; readonly latestChange?: LatestChange }): string {
  const { prefix, latestChange: change } = row;
  if (change === undefined) return '';
  const text = shorten(latestChangeText(change), changeLengthMax);
  return `Latest change: ${visible(`${prefix}: ${timeText(change.line.timeMs)} ${text}`)}\n`;
}
