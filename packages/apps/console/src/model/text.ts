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

/** Converts the local time of a `datetime-local` field. Throws if it has passed, because the value would disappear. */
export function deadlineFrom(localTime: string): number {
  const atMs = new Date(localTime).getTime();
  if (Number.isNaN(atMs)) throw new Error(`The deadline ${localTime} is not a valid time.`);
  if (atMs <= Date.now()) throw new Error('The deadline has already passed. Choose a later time.');
  return atMs;
}

/** The number of characters with which both texts begin. */
export function commonLength(text: string, other: string): number {
  let length = 0;
  while (length < text.length && text[length] === other[length]) length++;
  return length;
}

/** Cuts a text to `lengthMax` characters, in such a way that its first difference from `other` stays visible. */
export function excerptOf(text: string, other: string, lengthMax: number): string {
  const common = text === other ? 0 : commonLength(text, other);
  const start = common < lengthMax ? 0 : common - Math.min(40, Math.floor(lengthMax / 4));
  const end = start + lengthMax;
  return `${start > 0 ? '…' : ''}${text.slice(start, end)}${end < text.length ? '…' : ''}`;
}
