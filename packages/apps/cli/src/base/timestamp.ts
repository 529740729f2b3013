const timestamp = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d(?::?\d\d)?)?)?$/i;

/** Returns null unless the text is a date or a timestamp. Without a zone, it is local time. */
export function timestampOf(text: string): Date | null {
  const [, day, clock = '00:00', zone = ''] = timestamp.exec(text) ?? [];
  if (day === undefined) return null;
  // Date turns February 30 into a day in March.
  if (new Date(`${day}T00:00Z`).getUTCDate() !== Number(day.slice(-2))) return null;
  const offset = zone.length < 3 ? zone.toUpperCase() : `${zone.slice(0, 3)}:${zone.slice(3).replace(':', '') || '00'}`;
  const time = new Date(`${day}T${clock}${offset}`);
  return Number.isNaN(time.getTime()) ? null : new Date(Math.max(0, time.getTime()));
}

/** Returns null unless the text is a date, or a timestamp without a zone. */
export function localTimestampOf(text: string): Date | null {
  return timestamp.exec(text)?.[3] === undefined ? timestampOf(text) : null;
}
