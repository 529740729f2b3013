/**
 * The state that a node reports to its peers, so that they can decide whether they are ready and whether they may stop.
 */
export interface Presence {
  /** A `starting` node is connected, but may still lack entries that a commit would have to wait for. */
  readonly phase: 'starting' | 'serving' | 'stopping';
  /** The number of members that the node is connected to. */
  readonly links: number;
}

/** The text for `PeerMesh.setStatusText`. */
export function formatPresence({ phase, links }: Presence): string {
  return `${phase} ${links}`;
}

/** Returns null if the peer's status text is not a presence. */
export function readPresence(statusText: string): Presence | null {
  const [, phase, links] = /^(starting|serving|stopping) (\d{1,4})$/.exec(statusText) ?? [];
  return phase === undefined ? null : { phase: phase as Presence['phase'], links: Number(links) };
}
