/**
 * A node announces its region's life in `features`. Two regions of one name, or a region before and after a rebuild, differ in it.
 * The life is 0 while the node knows none.
 */
export function lifeField(life: number): string {
  return `life=${life}`;
}

/** Null if the node announces no life. */
export function lifeIn(features: readonly string[]): number | null {
  for (const feature of features) {
    const [, life] = /^life=(\d{1,15})$/.exec(feature) ?? [];
    if (life !== undefined) return Number(life);
  }
  return null;
}
