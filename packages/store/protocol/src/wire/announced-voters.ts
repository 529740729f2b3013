/** The voting regions, as a node announces them to its clients. */
export interface AnnouncedVoters {
  /** 0 until the first voters are agreed. */
  readonly version: number;
  /** At version 0, this is the node's own region if it knows no other, and otherwise empty. */
  readonly regions: readonly string[];
}

/** The field of a node's `features`, such as `voters=2:east,west`. */
export function votersField({ version, regions }: AnnouncedVoters): string {
  return `voters=${version}:${regions.join()}`;
}

/** Null if the node announces no voters. */
export function votersIn(features: readonly string[]): AnnouncedVoters | null {
  for (const feature of features) {
    const [, version, regions = ''] = /^voters=(\d{1,15}):(.*)$/.exec(feature) ?? [];
    if (version !== undefined) return { version: Number(version), regions: regions === '' ? [] : regions.split(',') };
  }
  return null;
}
