import type { RegionId } from '@skerry/base';
import { isTombstone, valueDigest, type Digest } from '@skerry/crdt';
import type { PartitionCore } from '../group/core.ts';
import type { OriginPosition } from '../state/regions/region-log.ts';
import { userRange } from '../state/stored.ts';
import { bucketOf } from '../state/values/digests.ts';
import { bytesToDecode, decodeKeyRecord } from '../state/values/key-record.ts';
import type { LinkMessage, PageFields } from './link-message.ts';
import type { Flow } from '../turn/congestion-window.ts';
import { isAtLeast } from '../state/cluster-version.ts';
import { encodeAttributedValue } from '../state/values/attributes.ts';

/** Limits for one response page: keys scanned, bytes decoded during the scan, keys returned and purges returned. */
const scanCountMax = 20_000;
const scanBytesMax = 512 * 1_024;
const keyCountMax = 2_000;
const purgeCountMax = 128;

type ValuesAsk = Extract<LinkMessage, { kind: 'valuesAsk' }>;

/**
 * Flow control for the pages of values sent to one region. A request for the next page acknowledges the previous one.
 * `count` is the number of pages sent, and `lastRequest` the latest request.
 */
interface SentPages {
  readonly flow: Flow;
  count: number;
  lastRequest: ValuesAsk | null;
}

/** The responding side of anti-entropy (see `AntiEntropy`): serves another region's requests from the current state. */
export class AntiEntropyResponder {
  readonly #partition: PartitionCore;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  readonly #sentPages: Map<RegionId, SentPages> = new Map();

  constructor(partition: PartitionCore, send: (to: RegionId, message: LinkMessage) => void) {
    this.#partition = partition;
    this.#send = send;
  }

  clear(): void {
    for (const region of [...this.#sentPages.keys()]) this.regionGone(region);
  }

  regionGone(region: RegionId): void {
    this.#sentPages.get(region)?.flow.end();
    this.#sentPages.delete(region);
  }

  answer(
    from: RegionId,
    message: Extract<LinkMessage, { kind: 'digestsAsk' | 'purgesAsk' | 'keysAsk' | 'valuesAsk' }>,
  ): void {
    const { state } = this.#partition;
    const { exchange } = message;
    if (state.regions.refusesStateExchange()) return;
    switch (message.kind) {
      case 'digestsAsk': {
        this.#send(from, {
          kind: 'digests',
          exchange,
          sums: state.values.digests.encode(),
          positions: state.regions.list(),
          context: state.header.context.clone(),
          takenAway: state.header.takenAway.clone(),
          collected: state.header.collected,
        });
        return;
      }
      case 'purgesAsk': {
        const purges = state.values.history.purges.listAfter(message.after).slice(0, purgeCountMax);
        return this.#send(from, { kind: 'purges', exchange, after: message.after, purges });
      }
      case 'keysAsk': {
        const page = readKeys(this.#partition, message.after, new Set(message.buckets));
        this.#send(from, { kind: 'keys', exchange, after: message.after, ...page, ...this.#pagePositions() });
        return;
      }
      case 'valuesAsk':
        return this.#sendValues(from, message);
    }
  }

  #sendValues(from: RegionId, message: ValuesAsk): void {
    const { state, turn } = this.#partition;
    const { monoMs } = turn.now;
    const window = turn.link.windowOf(from);
    const pages: SentPages = this.#sentPages.get(from) ?? { flow: window.newFlow(), count: 0, lastRequest: null };
    this.#sentPages.set(from, pages);
    const isRepeated =
      pages.lastRequest?.exchange === message.exchange && pages.lastRequest.keys[0] === message.keys[0];
    // The response to this request is still in flight.
    if (isRepeated && pages.flow.isInFlight(monoMs)) return;
    pages.flow.recordAck(pages.count, monoMs);
    pages.lastRequest = message;
    const values: { key: string; value: Uint8Array | null }[] = [];
    let bytes = 0;
    for (const key of message.keys) {
      const record = state.read(key);
      const value = record === null ? null : encodeAttributedValue(record);
      values.push({ key, value });
      bytes += key.length + (value?.length ?? 0);
      if (bytes > window.answerBytes) break;
    }
    pages.flow.recordSend(++pages.count, bytes, monoMs);
    this.#send(from, { kind: 'values', exchange: message.exchange, values, ...this.#pagePositions() });
  }

  /** The positions at which a page was read. */
  #pagePositions(): { readonly positions: readonly OriginPosition[]; readonly fields?: PageFields } {
    const { header, regions } = this.#partition.state;
    const positions = regions.list();
    if (!isAtLeast(header.clusterVersion, 4)) return { positions };
    const { release } = header.clusterVersion;
    const ahead = regions.positionsAhead();
    return { positions, fields: ahead.size === 0 ? { release } : { release, ahead } };
  }
}

/** Reads a page of the keys after `after`: the keys in these buckets, and the tombstones of all buckets. */
function readKeys(
  partition: PartitionCore,
  after: string,
  buckets: ReadonlySet<number>,
): Pick<Extract<LinkMessage, { kind: 'keys' }>, 'keys' | 'next'> {
  const { keys } = partition.state;
  const found: { key: string; digest: Digest }[] = [];
  let scanned = 0;
  let bytes = 0;
  for (const { key: storageKey, value } of partition.state.keyRecords(userRange(keys, '', after))) {
    const key = storageKey.slice(keys.userFrom.length);
    const record = decodeKeyRecord(value);
    if (buckets.has(bucketOf(key)) || isTombstone(record.value))
      found.push({ key, digest: valueDigest(key, record.value) });
    bytes += bytesToDecode(value);
    if (++scanned >= scanCountMax || bytes >= scanBytesMax || found.length >= keyCountMax)
      return { keys: found, next: key };
  }
  return { keys: found, next: null };
}
