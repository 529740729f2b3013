import type { IncomingHttpHeaders } from 'node:http';

/**
 * A header of the WebSocket upgrade request and response. It is a comma-separated list of the features that its sender
 * supports beyond the protocol version.
 */
export const featuresHeader = 'Skerry-Features';

export function formatFeatures(features: Iterable<string>): string {
  return [...features].join(',');
}

/** The features that a peer has announced. */
export type PeerFeatures = ReadonlySet<string>;

export function readFeatures(headers: IncomingHttpHeaders): PeerFeatures {
  const names = String(headers[featuresHeader.toLowerCase()] ?? '').split(',');
  return new Set(names.map((name) => name.trim()).filter((name) => name !== ''));
}

/** The features that a node with an empty data directory announces in `Skerry-Features`. */
export const emptyNodeFeatures = {
  /** The node is checking whether it may create a region with the other voters. */
  new: 'folder-new',
  /** The node has lost its data directory, or is waiting to receive the data of an existing region. */
  waits: 'folder-waits',
} as const;
