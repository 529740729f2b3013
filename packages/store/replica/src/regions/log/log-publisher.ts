import type { ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { encodeEntryList } from '../../state/regions/region-entry.ts';
import { batchPolicies } from '../../node/batcher.ts';
import { linkNumberOf } from '../frames/link-number.ts';
import { LogBatches } from './log-batches.ts';
import type { StateHeader } from '../../state/header.ts';

/** The maximum number of entries that the link has been given and has not acknowledged. */
const publishAheadMax = 8_192;
const publishBytes = 256 * 1_024;
/** Each unacknowledged batch delays the next one by this much, so that a slow link carries fewer headers. */
const waitMsPerBatch = 2;

/** The ID under which a link stores the partition's log. It changes at a restart, because the link may have entries that the disks have lost. */
export function linkLogOf({ restarts, origin }: StateHeader): ReplicaId {
  return restarts?.id ?? origin;
}

/** Publishes the region's own log, on the leader, to a link that stores logs, such as NATS. */
export class LogPublisher {
  readonly batches: LogBatches;
  readonly #replica: ReplicaContext;
  readonly #onPublish: () => void;
  #publishedLog: ReplicaId | null = null;
  /** The last entry of that log that the link was given, and the last one that it has acknowledged. */
  #lastOffered = 0;
  #lastAcknowledged = 0;
  #progressMs = 0;
  /** The last entry that the link was given before the entries were offered again. */
  #repeatThrough = 0;
  /** The last entry of each unacknowledged batch. */
  #unacknowledged: number[] = [];
  #isWaiting = false;

  constructor(replica: ReplicaContext, onPublish: () => void) {
    this.#replica = replica;
    this.#onPublish = onPublish;
    this.batches = new LogBatches(replica, batchPolicies.toLinkLog);
  }

  /** True while entries wait for their batch. */
  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  onElected(): void {
    this.#publishedLog = null;
  }

  onAcknowledged(last: number): void {
    this.#lastAcknowledged = Math.max(this.#lastAcknowledged, last);
    this.#unacknowledged = this.#unacknowledged.filter((end) => end > last);
    this.#progressMs = this.#replica.nodeContext.now.monoMs;
  }

  /** Offers entries again if the link has not acknowledged them in time. The link ignores the entries that it is still sending. */
  tick(): void {
    const { now, options } = this.#replica.nodeContext;
    if (this.#lastOffered <= this.#lastAcknowledged || now.monoMs - this.#progressMs <= 5 * options.timing.linkRetryMs)
      return;
    this.#repeatThrough = this.#lastOffered;
    this.#lastOffered = this.#lastAcknowledged;
    this.#unacknowledged = [];
    this.#progressMs = now.monoMs;
  }

  flush(): void {
    const { state, nodeContext } = this.#replica;
    const { header } = state;
    const own = header.origins.get(header.origin);
    if (own === undefined) return;
    if (this.#publishedLog !== linkLogOf(header)) {
      this.#publishedLog = linkLogOf(header);
      this.#lastOffered = this.#lastAcknowledged = this.#lowestAcknowledged();
      this.#repeatThrough = 0;
      this.#unacknowledged = [];
    }
    if (this.#lastOffered + 1 < own.first) this.#lastOffered = this.#lastAcknowledged = own.first - 1;
    if (this.#lastOffered === this.#lastAcknowledged) this.#progressMs = nodeContext.now.monoMs;
    const waitMs = batchPolicies.toRegion.waitMsMax + waitMsPerBatch * this.#unacknowledged.length;
    const released = this.batches.release(waitMs);
    this.#isWaiting = released < own.applied;
    while (this.#lastOffered < released && this.#lastOffered - this.#lastAcknowledged < publishAheadMax) {
      const first = this.#lastOffered + 1;
      const read = state.values.log.read(header.origin, first, publishBytes);
      // The link can only ignore a whole batch, so repeated and new entries do not share one.
      const entries = first <= this.#repeatThrough ? read.slice(0, this.#repeatThrough - first + 1) : read;
      if (entries.length === 0) return;
      this.#lastOffered += entries.length;
      this.#unacknowledged.push(this.#lastOffered);
      this.#onPublish();
      nodeContext.link.publish({
        partition: linkNumberOf(this.#replica),
        region: nodeContext.options.region,
        origin: this.#publishedLog,
        first,
        last: this.#lastOffered,
        bytes: encodeEntryList(entries),
      });
    }
  }

  #lowestAcknowledged(): number {
    const { header, regions } = this.#replica.state;
    const own = header.origins.get(header.origin);
    if (own === undefined) return 0;
    return Math.min(
      own.applied,
      ...regions.activeRegions().map(({ report }) => report?.positions.get(header.origin) ?? own.first - 1),
    );
  }
}
