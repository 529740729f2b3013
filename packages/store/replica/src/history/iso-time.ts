const dayMs = 86_400_000;

/** Formats a time since the Unix epoch as ISO 8601 in UTC. Pure packages may not use the built-in date class. */
export function isoTime(timeMs: number): string {
  let days = Math.floor(timeMs / dayMs);
  let year = 1970;
  for (; days >= 365 + leapDays(year); year++) days -= 365 + leapDays(year);
  const months = [31, 28 + leapDays(year), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
  let month = 0;
  for (; days >= (months[month] as number); month++) days -= months[month] as number;
  const digits = (value: number, count = 2): string => String(Math.floor(value)).padStart(count, '0');
  const ms = timeMs % dayMs;
  const time = [ms / 3_600_000, (ms / 60_000) % 60, (ms / 1_000) % 60].map((part) => digits(part)).join(':');
  return `${year}-${digits(month + 1)}-${digits(days + 1)}T${time}.${digits(ms % 1_000, 3)}Z`;
}

function leapDays(year: number): number {
  return year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0) ? 1 : 0;
}
