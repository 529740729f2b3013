const units = [
  ['d', 86_400_000, Infinity],
  ['h', 3_600_000, 24],
  ['m', 60_000, 60],
  ['s', 1_000, 60],
  ['ms', 1, 1_000],
] as const;

/** For example `1h30m`, which the flags of times accept too. */
export function durationText(ms: number): string {
  const parts = units.map(([unit, size, countMax]) => ({ unit, count: Math.floor(ms / size) % countMax }));
  return parts.map(({ unit, count }) => (count === 0 ? '' : `${count}${unit}`)).join('') || '0s';
}
