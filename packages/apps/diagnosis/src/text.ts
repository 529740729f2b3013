/* The locales are fixed, so that every machine words a finding alike. Formatters load ICU's data, so they are created on use. */
let numbers: Intl.NumberFormat | undefined;
let lists: Intl.ListFormat | undefined;

function whole(value: number): string {
  return (numbers ??= new Intl.NumberFormat('en', { maximumFractionDigits: 0 })).format(value);
}

export function durationText(seconds: number): string {
  if (seconds < 90) return `${whole(seconds)} s`;
  if (seconds < 5_400) return `${whole(seconds / 60)} min`;
  return seconds < 129_600 ? `${whole(seconds / 3_600)} h` : `${whole(seconds / 86_400)} days`;
}

export function countText(count: number, one: string, many = `${one}s`): string {
  return `${whole(count)} ${count === 1 ? one : many}`;
}

/** `a`, `a and b`, or `a, b and c`. */
export function listText(names: readonly string[]): string {
  // The American form has a comma before `and`.
  return (lists ??= new Intl.ListFormat('en-GB')).format(names);
}

/** Like {@link listText}, but a list of more than `max` names ends in a count, as in `a, b and 20 others`. */
export function shortListText(names: readonly string[], max = 5): string {
  return listText(names.length <= max ? names : [...names.slice(0, max - 1), `${names.length - max + 1} others`]);
}
