import type { ReplicaId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import { encodeEntryList } from '../state/regions/region-entry.ts';
import { linkNumberOf } from './link-number.ts';

/** The maximum number of entries that the link has been given and has not acknowledged. */
const publishAheadMax = 8_192;
const publishBytes = 256 * 1_024;

/** Publishes the region's own log, on the leader, to a link that stores logs, such as NATS. */
export class LogPublisher {
  readonly #partition: PartitionCore;
  readonly #onPublish: () => void;
  #publishedLog: ReplicaId | null = null;
  /** The last entry of that log that the link was given, and the last one that it has acknowledged. */
  #lastOffered = 0;
  #lastAcknowledged = 0;
  #progressMs = 0;

  constructor(partition: PartitionCore, onPublish: () => void) {
    this.#partition = partition;
    this.#onPublish = onPublish;
  }

  onElected(): void {
    this.#publishedLog = null;
  }

  onAcknowledged(last: number): void {
    this.#lastAcknowledged = Math.max(this.#lastAcknowledged, last);
    this.#progressMs = this.#partition.turn.now.monoMs;
  }

  /** Offers entries again if the link has not acknowledged them in time. */
  tick(): void {
    const { now, options } = this.#partition.turn;
    if (this.#lastOffered <= this.#lastAcknowledged || now.monoMs - this.#progressMs <= 5 * options.timing.linkRetryMs)
      return;
    this.#lastOffered = this.#lastAcknowledged;
    this.#progressMs = now.monoMs;
  }

  flush(): void {
    const { state, turn } = this.#partition;
    const { header } = state;
    const own = header.origins.get(header.origin);
    if (own === undefined) return;
    if (this.#publishedLog !== header.origin) {
      this.#publishedLog = header.origin;
      this.#lastOffered = this.#lastAcknowledged = this.#lowestAcknowledged();
    }
    if (this.#lastOffered + 1 < own.first) this.#lastOffered = this.#lastAcknowledged = own.first - 1;
    if (this.#lastOffered === this.#lastAcknowledged) this.#progressMs = turn.now.monoMs;
    while (this.#lastOffered < own.applied && this.#lastOffered - this.#lastAcknowledged < publishAheadMax) {
      const first = this.#lastOffered + 1;
      const entries = state.values.log.read(header.origin, first, publishBytes);
      if (entries.length === 0) return;
      this.#lastOffered += entries.length;
      this.#onPublish();
      turn.link.publish({
        partition: linkNumberOf(this.#partition),
        region: turn.options.region,
        origin: header.origin,
        first,
        last: this.#lastOffered,
        bytes: encodeEntryList(entries),
      });
    }
  }

  #lowestAcknowledged(): number {
    const { header, regions } = this.#partition.state;
    const own = header.origins.get(header.origin);
    if (own === undefined) return 0;
    return Math.min(
      own.applied,
      ...regions.activeRegions().map(({ report }) => report?.positions.get(header.origin) ?? own.first - 1),
    );
  }
}
