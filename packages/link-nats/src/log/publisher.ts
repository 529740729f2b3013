import { jetstream, jetstreamManager, type JetStreamClient, type PubAck } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Backoff } from '@skerry/base';
import { CongestionWindow, type Flow, type LogBatch } from '@skerry/replica';
import { Pause, retryBackoff } from '../retry.ts';
import { reasonOf, type LinkContext } from '../context.ts';
import { partBytesOf } from '../limits.ts';
import { splitParts, type Part } from '../parts.ts';
import { addressKey, logHeaders, messageId } from './message.ts';
import { ensureStream, isStreamMissing, isTooLarge } from './stream.ts';

interface PartAddress {
  readonly subject: string;
  readonly batch: LogBatch;
  readonly part: Part;
}

/** The publisher's state for one NATS connection. */
interface Attached {
  readonly connection: NatsConnection;
  readonly client: JetStreamClient;
  /**
   * Limits the bytes in flight. Without it, batches on a slow link would time out before their acknowledgement and be
   * resent.
   */
  readonly flow: Flow;
}

/** One batch in the publish queue. */
interface Item {
  readonly batch: LogBatch;
  state: 'waiting' | 'sent' | 'acknowledged' | 'refused';
}

/**
 * Publishes this region's log entries in order, with a bounded number of batches in flight. When a batch fails, the
 * publisher sends nothing new until all other batches have a response. It then checks the stream, which may have been
 * deleted, and resends the unacknowledged batches in order after a delay. The stream deduplicates messages by ID.
 */
export class LogPublisher {
  readonly #context: LinkContext;
  readonly #queue: Item[] = [];
  #queueBytes = 0;
  /** The number of batches sent on all connections. It provides the sequence numbers for the congestion window. */
  #sentCount = 0;
  #inFlight = 0;
  /** For each log, the last entry that is acknowledged with no gap since this publisher's first batch for that log. */
  readonly #through = new Map<string, number>();
  readonly #pause = new Pause();
  readonly #backoff: Backoff;
  #attached: Attached | null = null;
  /** True if the stream is known to exist, so that batches may be sent. */
  #open = false;
  #opening = false;
  /** True if the last attempt failed, so that the next one must back off. */
  #failing = false;
  #reported = '';

  constructor(context: LinkContext) {
    this.#context = context;
    this.#backoff = retryBackoff(context.timing);
  }

  /** The total size of the batches that are waiting to be sent or acknowledged. */
  get queueBytes(): number {
    return this.#queueBytes;
  }

  /** True if the stream is known to accept entries. */
  get isOpen(): boolean {
    return this.#open;
  }

  publish(batch: LogBatch): void {
    const { limits, counters } = this.#context;
    if (batch.bytes.length > limits.bytesMax) {
      counters.log_batches_refused_total++;
      return;
    }
    if (this.#queueBytes + batch.bytes.length > limits.publishQueueBytesMax) {
      counters.log_batches_dropped_total++;
      return;
    }
    const key = addressKey(batch);
    if (!this.#through.has(key)) this.#through.set(key, batch.first - 1);
    this.#queue.push({ batch, state: 'waiting' });
    this.#queueBytes += batch.bytes.length;
    this.#pump();
  }

  attach(connection: NatsConnection): void {
    this.#failing = false;
    this.#attached = {
      connection,
      client: jetstream(connection, { timeout: this.#context.timing.requestTimeoutMs }),
      flow: new CongestionWindow().newFlow(),
    };
    this.#pause.end();
    if (this.#queue.length === 0) void this.#createEarly(connection);
    this.#pump();
  }

  detach(): void {
    this.#attached = null;
    this.#open = false;
    this.#pause.end();
  }

  #pump(): void {
    if (this.#attached === null || this.#queue.length === 0) return;
    if (!this.#open) {
      if (!this.#opening && this.#inFlight === 0) void this.#prepare(this.#attached);
      return;
    }
    for (const item of this.#queue) {
      if (this.#inFlight >= this.#context.limits.publishWindowMax || !this.#attached.flow.hasRoom) return;
      if (item.state === 'waiting') void this.#send(this.#attached, item);
    }
  }

  /**
   * Creates a missing stream before the first write. Otherwise other regions would poll for it, and get that write late. A failure
   * is ignored, because {@link #prepare} repeats and reports it when there is something to publish.
   */
  async #createEarly(connection: NatsConnection): Promise<void> {
    const { names, region, timing } = this.#context;
    try {
      const manager = await jetstreamManager(connection, { checkAPI: false, timeout: timing.requestTimeoutMs });
      const isMissing = await manager.streams.info(names.stream(region)).then(() => false, isStreamMissing);
      if (isMissing) await ensureStream(manager, this.#context);
    } catch {
      // Ignored, as the comment on this method explains.
    }
  }

  /** Creates or checks the stream, and retries until that succeeds or the connection ends. */
  async #prepare(attached: Attached): Promise<void> {
    const { timing, counters, logger } = this.#context;
    this.#opening = true;
    attached.flow.end();
    for (const item of this.#queue) if (item.state === 'sent') item.state = 'waiting';
    while (this.#attached === attached && !this.#open) {
      if (this.#failing) await this.#pause.wait(this.#backoff.nextMs());
      if (this.#attached !== attached) break;
      try {
        const options = { checkAPI: false, timeout: timing.requestTimeoutMs };
        const manager = await jetstreamManager(attached.connection, options);
        await ensureStream(manager, this.#context);
        this.#open = this.#attached === attached;
      } catch (error) {
        counters.log_publish_failures_total++;
        this.#failing = true;
        this.#report(error, 'cannot write to the NATS stream; retrying');
      }
    }
    this.#opening = false;
    if (this.#open) logger.info({ stream: this.#context.names.stream(this.#context.region) }, 'opened the NATS stream');
    this.#pump();
  }

  async #send(attached: Attached, item: Item): Promise<void> {
    const { names, limits } = this.#context;
    const { batch } = item;
    item.state = 'sent';
    this.#inFlight++;
    const number = ++this.#sentCount;
    attached.flow.recordSend(number, batch.bytes.length, performance.now());
    try {
      const subject = names.log(batch.region, batch.partition, batch.origin);
      const parts = splitParts(batch.bytes, partBytesOf(attached.connection, limits));
      const answers = await Promise.all(parts.map((part) => this.#sendPart(attached, { subject, batch, part })));
      item.state = 'acknowledged';
      if (answers.every((answer) => answer.duplicate)) this.#context.counters.log_duplicates_total++;
      this.#reported = '';
      this.#failing = false;
      this.#backoff.reset();
    } catch (error) {
      this.#failed(attached, item, error);
    }
    // A rejected batch is no longer in flight either, so it frees its share of the window.
    if (item.state !== 'sent') attached.flow.recordAck(number, performance.now());
    this.#inFlight--;
    this.#shift();
    this.#pump();
  }

  #sendPart(attached: Attached, { subject, batch, part }: PartAddress): Promise<PubAck> {
    return attached.client.publish(subject, part.bytes, {
      headers: logHeaders(batch, part),
      msgID: messageId(batch, part),
      // Without this, any stream that captures the subject could acknowledge the message in place of ours.
      expect: { streamName: this.#context.names.stream(batch.region) },
      timeout: this.#context.timing.requestTimeoutMs,
    });
  }

  #failed(attached: Attached, item: Item, error: unknown): void {
    const { counters } = this.#context;
    counters.log_publish_failures_total++;
    if (isTooLarge(error)) {
      item.state = 'refused';
      counters.log_batches_refused_total++;
      this.#report(error, 'the NATS stream rejected a batch as too large');
      return;
    }
    // The item stays `sent`, so that it is not resent before the other batches have a response.
    if (this.#attached === attached) {
      this.#open = false;
      this.#failing = true;
    }
    this.#report(error, 'failed to publish a batch to the NATS stream; retrying');
  }

  /**
   * Removes acknowledged and rejected batches from the head of the queue, and reports how far each log is published.
   */
  #shift(): void {
    let told: LogBatch | null = null;
    for (let item = this.#queue[0]; item !== undefined; item = this.#queue[0]) {
      if (item.state !== 'acknowledged' && item.state !== 'refused') break;
      this.#queue.shift();
      this.#queueBytes -= item.batch.bytes.length;
      if (item.state === 'refused') continue;
      this.#context.counters.log_batches_published_total++;
      if (told !== null && addressKey(told) !== addressKey(item.batch)) this.#tell(told);
      this.#advance(item.batch);
      told = item.batch;
    }
    if (told !== null) this.#tell(told);
  }

  #advance(batch: LogBatch): void {
    const key = addressKey(batch);
    const through = this.#through.get(key) ?? batch.first - 1;
    // Do not advance past a batch that was dropped or rejected until it is published again.
    if (batch.first <= through + 1 && batch.last > through) this.#through.set(key, batch.last);
  }

  #tell(batch: LogBatch): void {
    const through = this.#through.get(addressKey(batch));
    if (through !== undefined && through >= batch.first) {
      this.#context.events.published(batch.partition, batch.origin, through);
    }
  }

  /** Logs an error, unless it has the same reason as the previous one in this outage. */
  #report(error: unknown, message: string): void {
    const reason = reasonOf(error);
    if (reason !== this.#reported) this.#context.logger.warn({ reason }, message);
    this.#reported = reason;
  }
}
