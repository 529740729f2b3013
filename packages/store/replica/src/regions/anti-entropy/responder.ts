import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { OriginPosition } from '../../state/regions/region-log.ts';
import { readKeys } from './keys.ts';
import type { ExchangeRequest } from './requests.ts';
import type { LinkMessage, PageFields } from '../frames/link-message.ts';
import { encodeAttributedValue } from '../../state/history/attributes.ts';

/** The number of purges in one page. */
const purgeCountMax = 128;
/** The outcomes of one page become one command, which must be quick to apply. */
const outcomeBytesMax = 64 * 1_024;

type ValuesAsk = Extract<LinkMessage, { kind: 'valuesAsk' }>;

/** The responding side of anti-entropy (see `Exchange`): serves another region's requests from the current state. */
export class AntiEntropyResponder {
  readonly #replica: ReplicaContext;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  /** The last exchange of each region to which this leader has sent digests. It outlasts the connection. */
  readonly #exchanges: Map<RegionId, number> = new Map();

  constructor(replica: ReplicaContext, send: (to: RegionId, message: LinkMessage) => void) {
    this.#replica = replica;
    this.#send = send;
  }

  clear(): void {
    this.#exchanges.clear();
  }

  answer(from: RegionId, message: ExchangeRequest): void {
    const { state, nodeContext } = this.#replica;
    const { exchange } = message;
    switch (message.kind) {
      case 'digestsAsk': {
        this.#exchanges.set(from, exchange);
        this.#send(from, {
          kind: 'digests',
          exchange,
          sums: state.values.digests.encode(),
          positions: state.regions.list(),
          context: state.header.context.clone(),
          takenAway: state.header.takenAway.clone(),
          collected: state.header.collected,
          ...(state.values.global.isUsed && { global: state.values.global.summary() }),
        });
        return;
      }
      case 'purgesAsk': {
        const purges = state.values.history.purges.listAfter(message.after).slice(0, purgeCountMax);
        return this.#send(from, { kind: 'purges', exchange, after: message.after, purges });
      }
      case 'outcomesAsk': {
        const { era, after } = message;
        const stored = state.values.global.outcomes;
        const outcomes = stored.listAfter({ replica: era, sequence: after }, outcomeBytesMax);
        const page = { era, after, outcomes, horizon: stored.horizon, ...this.#pageHeader(from, exchange) };
        return this.#send(from, { kind: 'outcomes', exchange, ...page });
      }
      case 'keysAsk': {
        const { after } = message;
        const bytesMax = nodeContext.link.windowOf(from).answerBytes;
        const page = readKeys(this.#replica, { after, buckets: new Set(message.buckets), bytesMax });
        return this.#send(from, { kind: 'keys', exchange, after, ...page, ...this.#pageHeader(from, exchange) });
      }
      case 'valuesAsk':
        return this.#sendValues(from, message);
    }
  }

  #sendValues(from: RegionId, message: ValuesAsk): void {
    const { state, nodeContext } = this.#replica;
    const window = nodeContext.link.windowOf(from);
    const values: { key: string; value: Uint8Array | null }[] = [];
    let bytes = 0;
    for (const key of message.keys) {
      const record = state.read(key);
      const value = record === null ? null : encodeAttributedValue(record);
      values.push({ key, value });
      bytes += key.length + (value?.length ?? 0);
      if (bytes > window.answerBytes) break;
    }
    this.#send(from, {
      kind: 'values',
      exchange: message.exchange,
      values,
      ...this.#pageHeader(from, message.exchange),
    });
  }

  /** Describes the state from which a page was read. */
  #pageHeader(
    to: RegionId,
    exchange: number,
  ): { readonly positions: readonly OriginPosition[]; readonly fields: PageFields } {
    const { header, regions, values } = this.#replica.state;
    const positions = regions.list();
    const ahead = regions.positionsAhead();
    const fields: PageFields = {
      release: header.clusterVersion.release,
      collected: header.collected,
      ...(ahead.size > 0 && { ahead }),
      ...(this.#exchanges.get(to) === exchange && { sentDigests: true }),
      ...(values.global.isUsed && { untraced: values.global.untraced() }),
    };
    return { positions, fields };
  }
}
