export interface Point {
  readonly x: number;
  readonly y: number;
}

/** Places `count` points on an ellipse, starting at the top. Two points are placed side by side. */
export function around(
  count: number,
  { middle, rx, ry }: { readonly middle: Point; readonly rx: number; readonly ry: number },
): Point[] {
  if (count === 1) return [middle];
  const from = count === 2 ? Math.PI : -Math.PI / 2;
  const angles = Array.from({ length: count }, (_, i) => from + (2 * Math.PI * i) / count);
  // With an odd count, no point is at the bottom, so the ellipse is stretched to fill its box.
  const lowest = count === 2 ? 1 : Math.max(...angles.map(Math.sin));
  return angles.map((angle) => ({
    x: middle.x + rx * Math.cos(angle),
    y: middle.y + ry * (((Math.sin(angle) + 1) / (lowest + 1)) * 2 - 1),
  }));
}

/** The line from `a` to `b`, shortened by `gap` at both ends. */
export function between(a: Point, b: Point, gap: number): readonly [Point, Point] {
  const length = Math.hypot(b.x - a.x, b.y - a.y);
  const part = Math.min(0.5, gap / length);
  const at = (share: number): Point => ({ x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share });
  return [at(part), at(1 - part)];
}
