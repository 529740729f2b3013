/* The one parser of the timestamps that people and scripts give to the command line and to HTTP. */

const dayPattern = String.raw`(\d{4}-\d\d-\d\d)`;
const clockPattern = String.raw`(\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?)`;
/** Go adds the zone's abbreviation to the offset, and Java its name in brackets. The offset alone decides. */
const zonePattern = String.raw`(?:(Z|UTC|GMT)|([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{3,5})?)(?:\[[\w/+-]+\])?`;
const timestampPattern = new RegExp(`^${dayPattern}(?:[T ]${clockPattern} ?(${zonePattern})?)?$`, 'i');

/** Returns null unless the text is a date or a timestamp. Without a zone, it is local time. */
export function timestampOf(text: string): Date | null {
  const [, day, clock = '00:00', zone, , hours = '+00', minutes = '00'] = timestampPattern.exec(text) ?? [];
  if (day === undefined) return null;
  // Date turns February 30 into a day in March.
  if (new Date(`${day}T00:00Z`).getUTCDate() !== Number(day.slice(-2))) return null;
  const time = new Date(`${day}T${clock.replace(',', '.')}${zone === undefined ? '' : `${hours}:${minutes}`}`);
  return Number.isNaN(time.getTime()) ? null : new Date(Math.max(0, time.getTime()));
}

/** Returns null unless the text is a date, or a timestamp without a zone. */
export function localTimestampOf(text: string): Date | null {
  return timestampPattern.exec(text)?.[3] === undefined ? timestampOf(text) : null;
}
