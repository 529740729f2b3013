import { randomBytes } from 'node:crypto';
import { AckPolicy, DeliverPolicy, type ConsumerInfo } from '@nats-io/jetstream';
import { nanos, type Msg, type Subscription } from '@nats-io/transport-node';
import type { JetStreamApi } from './api.ts';

/** The server deletes the consumer after its reader has been inactive for this long. */
const inactiveMs = 30_000;
/** The limit on the messages of one pull, unless the server has a lower one. */
const pullCountMax = 4_096;

/** The messages of one log. */
export interface LogSubject {
  readonly stream: string;
  readonly subject: string;
  /** The prefix of this node's reply subjects. */
  readonly inbox: string;
}

export interface ConsumerOptions extends LogSubject {
  /** The stream sequence at which to start, or the subject's last message. */
  readonly start: number | 'last';
  readonly headersOnly?: true;
}

export interface Delivery {
  readonly message: Msg;
  /** The size that the server charges to a pull. */
  readonly bytes: number;
  /** The position in the stream. */
  readonly sequence: number;
  /** When the stream stored the message. A stream that was recreated or rolled back reuses sequences, but not this. */
  readonly timestamp: string;
  /** Counts the consumer's deliveries from 1. */
  readonly number: number;
  /** The number of messages that wait after this one. */
  readonly pendingCount: number;
}

/** The server's notice about one pull. Each kind except `heartbeat` ends that pull. */
export type PullStatus = { readonly pull: number } & (
  | { readonly kind: 'heartbeat' | 'expired' | 'completed' }
  /** The next message exceeds the bytes that the pull had left. */
  | { readonly kind: 'tooSmall'; readonly bytesLeft: number }
  | { readonly kind: 'failed'; readonly reason: string }
);

export interface ConsumerEvents {
  delivery(delivery: Delivery): void;
  status(status: PullStatus): void;
}

export interface PullRequest {
  /** Identifies the pull in its {@link PullStatus}. */
  readonly id: number;
  readonly count: number;
  readonly bytes?: number;
  readonly expiresMs: number;
  readonly heartbeatMs?: number;
}

/**
 * An ephemeral JetStream consumer whose owner sends each pull. The library's consumers have a fixed prefetch window each, and
 * restart when their heartbeats wait behind other data.
 */
export class Consumer {
  /** The number of messages that were waiting when the consumer was created. */
  readonly pendingCount: number;
  readonly pullCountMax: number;
  readonly #api: JetStreamApi;
  readonly #stream: string;
  readonly #name: string;
  readonly #inbox: string;
  #subscription: Subscription | null = null;

  private constructor(api: JetStreamApi, { stream, inbox }: LogSubject, info: ConsumerInfo) {
    this.pendingCount = info.num_pending;
    this.pullCountMax = Math.min(pullCountMax, info.config.max_batch || Infinity);
    this.#api = api;
    this.#stream = stream;
    this.#name = info.name;
    this.#inbox = `${inbox}.${info.name}`;
  }

  static async create(api: JetStreamApi, options: ConsumerOptions): Promise<Consumer> {
    const { stream, subject, start, headersOnly } = options;
    const info = await api.call(({ consumers }) =>
      consumers.add(stream, {
        name: randomBytes(8).toString('hex'),
        filter_subject: subject,
        ...(start === 'last'
          ? { deliver_policy: DeliverPolicy.Last }
          : { deliver_policy: DeliverPolicy.StartSequence, opt_start_seq: start }),
        ...(headersOnly && { headers_only: true }),
        ack_policy: AckPolicy.None,
        inactive_threshold: nanos(inactiveMs),
        max_deliver: 1,
        num_replicas: 1,
        mem_storage: true,
      }),
    );
    return new Consumer(api, options, info);
  }

  listen(events: ConsumerEvents): void {
    this.#subscription = this.#api.connection.subscribe(`${this.#inbox}.*`, {
      callback: (error, message) => {
        if (this.#subscription === null) return;
        if (error !== null) events.status({ pull: 0, kind: 'failed', reason: error.message });
        else if (message.subject.startsWith(this.#inbox)) events.status(statusOf(message));
        else events.delivery(deliveryOf(message));
      },
    });
    void this.#subscription.closed.then(() => {
      if (this.#subscription !== null) events.status({ pull: 0, kind: 'failed', reason: 'the connection has closed' });
    });
  }

  pull({ id, count, bytes = 0, expiresMs, heartbeatMs = 0 }: PullRequest): void {
    const { connection, prefix } = this.#api;
    if (connection.isClosed()) return;
    const request = { batch: count, max_bytes: bytes, expires: nanos(expiresMs), idle_heartbeat: nanos(heartbeatMs) };
    connection.publish(`${prefix}.CONSUMER.MSG.NEXT.${this.#stream}.${this.#name}`, JSON.stringify(request), {
      reply: `${this.#inbox}.${id}`,
    });
  }

  close(): void {
    this.#subscription?.unsubscribe();
    this.#subscription = null;
    if (this.#api.connection.isClosed()) return;
    // If this fails, the server deletes the consumer after `inactiveMs`.
    this.#api.call(({ consumers }) => consumers.delete(this.#stream, this.#name)).catch(() => {});
  }
}

/** The reply subject is `$JS.ACK.[domain.account.]stream.consumer.attempt.sequence.number.timestamp.pending`. */
function deliveryOf(message: Msg): Delivery {
  const tokens = (message.reply ?? '').split('.');
  const [sequence, number, timestamp = '', pendingCount] = tokens.slice(tokens.length === 9 ? 5 : 7);
  return {
    message,
    // The library's types omit this method.
    bytes: (message as Msg & { size(): number }).size(),
    sequence: Number(sequence),
    timestamp,
    number: Number(number),
    pendingCount: Number(pendingCount),
  };
}

function statusOf({ subject, headers }: Msg): PullStatus {
  const pull = Number(subject.slice(subject.lastIndexOf('.') + 1));
  const { code = 0, description = '' } = headers ?? {};
  if (code === 100) return { pull, kind: 'heartbeat' };
  if (code === 408) return { pull, kind: 'expired' };
  // The server uses 409 for many causes, which only the description distinguishes.
  if (/batch completed/i.test(description)) return { pull, kind: 'completed' };
  if (/message size exceeds/i.test(description))
    return { pull, kind: 'tooSmall', bytesLeft: Number(headers?.get('Nats-Pending-Bytes')) };
  return { pull, kind: 'failed', reason: `the consumer responded with ${code} ${description || 'No Responders'}` };
}
