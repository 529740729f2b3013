import { durationMsOf } from '@skerry/base';
import { timestampOf } from '@skerry/processes';
import { InvalidArgumentError } from 'commander';

/** A point in a key's history, as the client takes it. */
export type Point = { readonly revision: number } | { readonly time: Date };

const forms = 'a timestamp such as 2026-12-24T09:00Z, or a duration such as 90s, 30m, 2h or 1d';

/** Parses a timestamp, or a duration before now, as in `2h` or `2h ago`. A timestamp without a zone is local time. */
export function parseTime(text: string): Date {
  const time = timestampOf(text.trim()) ?? durationAgo(text.trim());
  if (time === null) throw new InvalidArgumentError(`It must be ${forms}.`);
  return time;
}

/** Like {@link parseTime}, but a plain integer is a revision. */
export function parsePoint(text: string): Point {
  if (/^[1-9]\d{0,14}$/.test(text)) return { revision: Number(text) };
  try {
    return { time: parseTime(text) };
  } catch {
    throw new InvalidArgumentError(`It must be a revision, ${forms}.`);
  }
}

export function pointText(point: Point): string {
  return 'revision' in point ? `revision ${point.revision}` : point.time.toISOString();
}

function durationAgo(text: string): Date | null {
  const totalMs = text === 'now' ? 0 : durationMsOf(text.replace(/\s+ago$/, ''));
  return totalMs === null ? null : new Date(Math.max(0, Date.now() - totalMs));
}
