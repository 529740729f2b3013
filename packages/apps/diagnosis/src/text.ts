const whole = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 });

export function durationText(seconds: number): string {
  if (seconds < 90) return `${whole.format(seconds)} s`;
  if (seconds < 5_400) return `${whole.format(seconds / 60)} min`;
  return seconds < 129_600 ? `${whole.format(seconds / 3_600)} h` : `${whole.format(seconds / 86_400)} days`;
}

export function countText(count: number, one: string, many = `${one}s`): string {
  return `${whole.format(count)} ${count === 1 ? one : many}`;
}

/** `a`, `a and b`, or `a, b and c`. */
export function listText(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** Like {@link listText}, but a list of more than `max` names ends in a count, as in `a, b and 20 others`. */
export function shortListText(names: readonly string[], max = 5): string {
  return listText(names.length <= max ? names : [...names.slice(0, max - 1), `${names.length - max + 1} others`]);
}
