import type { AnnouncedVoters } from '@skerry/protocol';

/** The newest voters that a client knows, after a node has reported `reported`. */
export function newestVoters(
  known: AnnouncedVoters | undefined,
  reported: AnnouncedVoters | null,
): AnnouncedVoters | undefined {
  if (reported === null || reported.version === 0) return known;
  if (known === undefined) return reported;
  const order = reported.version - known.version || reported.regions.length - known.regions.length;
  return order > 0 ? reported : known;
}

/**
 * True if a region takes itself for the only voter, although the client knows other voters of the same or a later version. A region that
 * was rebuilt without `regions` in its settings does so until another region contacts it.
 */
export function isMistakenlyAlone({ version, regions }: AnnouncedVoters, known: AnnouncedVoters | undefined): boolean {
  if (known === undefined || regions.length !== 1) return false;
  return version <= known.version && known.regions.some((region) => region !== regions[0]);
}
