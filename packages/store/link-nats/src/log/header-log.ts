import type { LogOrigin } from '@skerry/replica';
import { responseOf } from '../response.ts';
import type { JetStreamApi } from './api.ts';
import { Consumer, type Delivery, type LogSubject } from './consumer.ts';
import { readLogHeader } from './message.ts';
import type { Peek, PeekableLog } from './search.ts';

/** The number of headers that one lookup fetches. Together they are smaller than one full message. */
const pageCount = 32;
const pullExpiresMs = 1_000;

/** All messages of the subject with stream sequences from `from` to `through`. */
interface Page {
  readonly from: number;
  readonly through: number;
  readonly peeks: readonly Peek[];
}

export interface HeaderLogOptions extends LogSubject {
  readonly origin: LogOrigin;
  /** Called after each response. */
  readonly onProgress: () => void;
}

/** Looks up messages of one log without their data, which would cost a slow link more than the entries that are missing. */
export class HeaderLog implements PeekableLog {
  readonly #api: JetStreamApi;
  readonly #options: HeaderLogOptions;
  readonly #pages: Page[] = [];

  constructor(api: JetStreamApi, options: HeaderLogOptions) {
    this.#api = api;
    this.#options = options;
  }

  async tail(): Promise<Peek | null> {
    const { stream, subject } = this.#options;
    const { state } = await this.#api.call(({ streams }) => streams.info(stream, { subjects_filter: subject }));
    if (state.subjects?.[subject] === undefined) return null;
    const [last] = await this.#pull('last', 1);
    return last === undefined ? null : this.#peekOf(last);
  }

  async at(sequence: number): Promise<Peek | null> {
    let page = this.#pages.find(({ from, through }) => from <= sequence && sequence <= through);
    // The search moves backward, so a page ends at the sequence. It ends earlier if the server limits the size of pulls.
    for (let from = Math.max(1, sequence - pageCount + 1); page === undefined || page.through < sequence;) {
      page = await this.#load(from);
      from = page.through + 1;
    }
    return page.peeks.find((peek) => peek.sequence >= sequence) ?? null;
  }

  async #load(from: number): Promise<Page> {
    const deliveries = await this.#pull(from, pageCount);
    const last = deliveries.at(-1);
    const through = last === undefined || last.pendingCount === 0 ? Infinity : last.sequence;
    const page = { from, through, peeks: deliveries.map((delivery) => this.#peekOf(delivery)) };
    this.#pages.push(page);
    return page;
  }

  async #pull(start: number | 'last', countMax: number): Promise<Delivery[]> {
    const { connection, timeoutMs } = this.#api;
    const consumer = await Consumer.create(this.#api, { ...this.#options, start, headersOnly: true });
    try {
      const count = Math.min(countMax, consumer.pendingCount, consumer.pullCountMax);
      const deliveries = count === 0 ? [] : await responseOf(connection, pullOnce(consumer, count), timeoutMs);
      this.#options.onProgress();
      return deliveries;
    } finally {
      consumer.close();
    }
  }

  #peekOf({ sequence, message }: Delivery): Peek {
    const header = readLogHeader(message.headers, 0, this.#options.origin);
    // A message that no link wrote has no position, so it counts as entry 0. Starting to read there is harmless.
    return { sequence, first: header?.first ?? 0, last: header?.last ?? 0 };
  }
}

function pullOnce(consumer: Consumer, count: number): Promise<Delivery[]> {
  return new Promise((resolve, reject) => {
    const deliveries: Delivery[] = [];
    consumer.listen({
      delivery: (delivery) => {
        if (deliveries.push(delivery) === count) resolve(deliveries);
      },
      status: (status) => (status.kind === 'failed' ? reject(new Error(status.reason)) : resolve(deliveries)),
    });
    consumer.pull({ id: 1, count, expiresMs: pullExpiresMs });
  });
}
