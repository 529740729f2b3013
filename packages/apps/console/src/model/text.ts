const whole = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 });
const tenth = new Intl.NumberFormat(undefined, { maximumFractionDigits: 1 });
const time = new Intl.DateTimeFormat(undefined, { timeStyle: 'long' });
const date = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'long' });

export function numberText(value: number | bigint): string {
  return whole.format(value);
}

export function secondsText(seconds: number): string {
  if (seconds === 0) return '0 s';
  return Math.abs(seconds) < 1 ? `${whole.format(seconds * 1_000)} ms` : `${tenth.format(seconds)} s`;
}

export function bytesText(bytes: number): string {
  if (bytes < 1_024) return `${whole.format(bytes)} B`;
  return bytes < 1_048_576 ? `${tenth.format(bytes / 1_024)} KiB` : `${tenth.format(bytes / 1_048_576)} MiB`;
}

/** Includes the date unless it is today, and the time zone, because readers compare it with logs and commands that use UTC. */
export function timeText(wallMs: number): string {
  const at = new Date(wallMs);
  // Clients write the times in rollout and apply records, and formatting an invalid date throws.
  if (Number.isNaN(at.getTime())) return 'an unknown time';
  return (at.toDateString() === new Date().toDateString() ? time : date).format(at);
}

/** Formats a figure that may not have been measured. */
export function orUnknown(value: number | null, format: (value: number) => string): string {
  return value === null ? 'unknown' : format(value);
}

/** A commit's hash, as git abbreviates it. */
export function shortHash(hash: string): string {
  return hash.slice(0, 7);
}
