import type { SeenMessage } from '@skerry/protocol';
import type { Seen } from '@skerry/replica';

type SeenPartition = Seen['partitions'][number];

/**
 * Tracks the node's applied log positions, which `seen` messages carry to clients for their session tokens. A client
 * receives only the partitions that changed since its last message. Clients that have the same version share one
 * message.
 */
export class AppliedPositionsTracker {
  #version = -1;
  /** For each partition, its applied positions and the version in which they last changed. */
  readonly #partitions = new Map<number, { readonly seen: SeenPartition; readonly version: number }>();
  /** Cached messages for the current version, keyed by the version that the client has. */
  readonly #messages = new Map<number, SeenMessage>();

  /** -1 until {@link set}. */
  get version(): number {
    return this.#version;
  }

  set({ version, partitions }: Seen): void {
    if (version === this.#version) return;
    this.#version = version;
    this.#messages.clear();
    for (const seen of partitions) {
      const known = this.#partitions.get(seen.partition)?.seen;
      if (known === undefined || !equal(known, seen)) this.#partitions.set(seen.partition, { seen, version });
    }
  }

  /** Returns the changes since `version`, which is -1 for a client that has received none. */
  since(version: number): SeenMessage {
    const cached = this.#messages.get(version);
    if (cached !== undefined) return cached;
    const changed = [...this.#partitions.values()].filter((entry) => entry.version > version);
    const message: SeenMessage = { kind: 'seen', partitions: changed.map(({ seen }) => seen) };
    this.#messages.set(version, message);
    return message;
  }
}

function equal(a: SeenPartition, b: SeenPartition): boolean {
  if (a === b) return true;
  return (
    // `promoted` identifies the quorum-less write up to which all of this node's writes have reached the log.
    a.promoted.replica === b.promoted.replica &&
    a.promoted.sequence === b.promoted.sequence &&
    a.positions.length === b.positions.length &&
    a.positions.every(({ origin, sequence }, at) => {
      const other = b.positions[at];
      return other !== undefined && other.origin === origin && other.sequence === sequence;
    })
  );
}
