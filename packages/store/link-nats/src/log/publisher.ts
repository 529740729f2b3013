import { jetstream, JetStreamApiError, type JetStreamClient } from '@nats-io/jetstream';
import { TimeoutError, type NatsConnection } from '@nats-io/transport-node';
import { messageOf, RoundTripEstimate, type Backoff } from '@skerry/base';
import type { LogBatch } from '@skerry/replica';
import { Pause, retryBackoff } from '../retry.ts';
import { requestTimeoutOf, type LinkContext } from '../context.ts';
import { logPartBytesOf } from '../limits.ts';
import type { Part } from '../parts.ts';
import { requestLifetimeMs, watchResponse } from '../response.ts';
import { DelayWindow } from '../window.ts';
import { JetStreamApi } from './api.ts';
import { addressKey, logHeaders, messageId } from './message.ts';
import { PublishQueue, type QueuedBatch } from './publish-queue.ts';
import { streamProblemOf, type StreamProblem } from './stream-problem.ts';
import { ensureStream, isTooLarge } from './stream.ts';

const windowBytesMax = 8 * 1024 * 1024;
/** The subjects and headers of a message, which count toward the window. */
const overheadBytes = 300;

/** The time from a successful check of the stream to the next failure or the end of the connection. */
interface Attempt {
  readonly connection: NatsConnection;
  readonly client: JetStreamClient;
  /** The messages that await their acknowledgment, and their size. */
  count: number;
  bytes: number;
  responseCount: number;
  /** Cancels the wait for the next response. Null while nothing is in flight. */
  stopWaiting: (() => void) | null;
}

/**
 * Publishes this region's logs. They take turns in one window, part by part, so a large entry delays neither frames nor other
 * logs. When a part fails, the publisher checks the stream, which may have been deleted, and resends the unconfirmed parts in order
 * after a delay. The stream deduplicates messages by ID.
 */
export class LogPublisher {
  readonly #context: LinkContext;
  readonly #queues = new Map<string, PublishQueue>();
  /** The queues that may have unsent parts, in the order of their turns. */
  readonly #waiting = new Set<PublishQueue>();
  #queueBytes = 0;
  readonly #window = new DelayWindow(() => windowBytesMax);
  /** The round trip to the stream, which may be far from this node's NATS server. */
  readonly #roundTrip = new RoundTripEstimate();
  readonly #pause = new Pause();
  readonly #backoff: Backoff;
  #connection: NatsConnection | null = null;
  /** Null unless the stream is known to exist, so that parts may be sent. */
  #attempt: Attempt | null = null;
  /** Why the last check of the stream failed, and why the stream rejected the last part. */
  #openProblem: StreamProblem | null = null;
  #writeProblem: StreamProblem | null = null;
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
    return this.#attempt !== null;
  }

  /** Null unless this node is connected, and JetStream refuses the stream or its messages. */
  get problem(): StreamProblem | null {
    return this.#openProblem ?? this.#writeProblem;
  }

  publish(batch: LogBatch): void {
    const { limits, counters } = this.#context;
    const key = addressKey(batch);
    const queue = this.#queues.get(key) ?? new PublishQueue(batch.first);
    this.#queues.set(key, queue);
    if (!queue.offer(batch)) return;
    if (batch.bytes.length > limits.bytesMax) {
      counters.log_batches_refused_total++;
      return queue.drop();
    }
    if (this.#queueBytes + batch.bytes.length > limits.publishQueueBytesMax) {
      counters.log_batches_dropped_total++;
      return queue.drop();
    }
    queue.add(batch);
    this.#queueBytes += batch.bytes.length;
    this.#waiting.add(queue);
    this.#pump();
  }

  /** Checks the stream even if nothing waits. Other regions would otherwise poll for it, and its settings may have changed. */
  attach(connection: NatsConnection): void {
    this.#connection = connection;
    void this.#open(connection, { isRetry: false });
  }

  detach(): void {
    this.#connection = this.#openProblem = this.#writeProblem = null;
    this.#endAttempt();
    this.#pause.end();
  }

  get #timeoutMs(): number {
    return Math.max(requestTimeoutOf(this.#context), this.#roundTrip.allowanceMs);
  }

  /** Creates or checks the stream, and retries until that succeeds or the connection ends. */
  async #open(connection: NatsConnection, { isRetry }: { readonly isRetry: boolean }): Promise<void> {
    const { counters, logger, names, region } = this.#context;
    const api = new JetStreamApi(connection, { domain: null, timeoutMs: () => this.#timeoutMs });
    for (let mustWait = isRetry; ; mustWait = true) {
      if (mustWait) await this.#pause.wait(this.#backoff.nextMs());
      if (this.#connection !== connection) return;
      try {
        await ensureStream(api, this.#context);
        break;
      } catch (error) {
        if (this.#connection !== connection) return;
        counters.log_publish_failures_total++;
        this.#openProblem = streamProblemOf(error, names.stream(region));
        this.#report(error, `${this.#openProblem.what} ${this.#openProblem.todo}`);
      }
    }
    if (this.#connection !== connection) return;
    if (this.#writeProblem === null) logger.info({ stream: names.stream(region) }, 'opened the NATS stream');
    this.#openProblem = null;
    const client = jetstream(connection, { timeout: requestLifetimeMs });
    this.#attempt = { connection, client, count: 0, bytes: 0, responseCount: 0, stopWaiting: null };
    this.#pump();
  }

  #endAttempt(): void {
    this.#attempt?.stopWaiting?.();
    this.#attempt = null;
    for (const queue of this.#queues.values()) {
      queue.rewind();
      this.#waiting.add(queue);
    }
  }

  #pump(): void {
    const attempt = this.#attempt;
    if (attempt === null) return;
    const { limits } = this.#context;
    const windowBytes = this.#window.bytesAt(performance.now());
    // A queue that has sent a part goes to the end, where this loop reaches it again.
    for (const queue of this.#waiting) {
      if (attempt.bytes >= windowBytes || attempt.count >= limits.publishWindowMax) break;
      this.#waiting.delete(queue);
      const next = queue.nextPart(logPartBytesOf(attempt.connection, limits));
      if (next === null) continue;
      this.#waiting.add(queue);
      void this.#send(attempt, queue, next);
    }
    this.#watch(attempt);
  }

  /** Acknowledgments that keep arriving show progress, however late each one is. */
  #watch(attempt: Attempt): void {
    if (attempt.count === 0) {
      attempt.stopWaiting?.();
      attempt.stopWaiting = null;
      return;
    }
    attempt.stopWaiting ??= watchResponse(attempt.connection, {
      limitMs: () => this.#timeoutMs,
      received: () => attempt.responseCount,
      onSilence: () => this.#fail(attempt, new TimeoutError()),
    });
  }

  async #send(
    attempt: Attempt,
    queue: PublishQueue,
    { queued, part }: { readonly queued: QueuedBatch; readonly part: Part },
  ): Promise<void> {
    const { names, counters } = this.#context;
    const { batch } = queued;
    const [bytes, sentMs] = [part.bytes.length + overheadBytes, performance.now()];
    attempt.count++;
    attempt.bytes += bytes;
    try {
      const { duplicate } = await attempt.client.publish(
        names.log(batch.region, batch.partition, batch.origin),
        part.bytes,
        {
          headers: logHeaders(batch, part),
          msgID: messageId(batch, part),
          // Without this, any stream that captures the subject could acknowledge the message in place of ours.
          expect: { streamName: names.stream(batch.region) },
        },
      );
      if (duplicate && part.offset === 0) counters.log_duplicates_total++;
      this.#onAcknowledged(bytes, sentMs);
      if (this.#attempt === attempt) queue.confirm(queued, part);
    } catch (error) {
      if (!isTooLarge(error)) return this.#fail(attempt, error);
      if (this.#attempt === attempt && queued.state !== 'refused') this.#refuse(queue, queued, error);
    }
    attempt.count--;
    attempt.bytes -= bytes;
    attempt.responseCount++;
    this.#shift(queue, batch);
    this.#pump();
  }

  #onAcknowledged(bytes: number, sentMs: number): void {
    const nowMs = performance.now();
    this.#roundTrip.record(nowMs - sentMs);
    this.#window.record({ bytes, delayMs: nowMs - sentMs, isFull: this.#waiting.size > 0 }, nowMs);
    this.#reported = '';
    this.#writeProblem = null;
    this.#backoff.reset();
  }

  #refuse(queue: PublishQueue, queued: QueuedBatch, error: unknown): void {
    const { counters } = this.#context;
    queue.refuse(queued);
    counters.log_publish_failures_total++;
    counters.log_batches_refused_total++;
    this.#report(error, 'the NATS stream rejected a batch as too large');
  }

  #fail(attempt: Attempt, error: unknown): void {
    if (this.#attempt !== attempt) return;
    const { counters, names, region } = this.#context;
    counters.log_publish_failures_total++;
    const problem = error instanceof JetStreamApiError ? streamProblemOf(error, names.stream(region)) : null;
    this.#writeProblem = problem;
    this.#report(
      error,
      problem === null ? 'failed to publish a batch to the NATS stream; retrying' : `${problem.what} ${problem.todo}`,
    );
    this.#endAttempt();
    void this.#open(attempt.connection, { isRetry: true });
  }

  /** Removes acknowledged and rejected batches from the head of the queue, and reports how far the log is published. */
  #shift(queue: PublishQueue, { partition, origin }: LogBatch): void {
    const { finished, stored } = queue.shift();
    for (const { batch, state } of finished) {
      this.#queueBytes -= batch.bytes.length;
      if (state === 'stored') this.#context.counters.log_batches_published_total++;
    }
    if (stored !== null) this.#context.events.published(partition, origin, stored);
  }

  /** Logs an error, unless it has the same reason as the previous one in this outage. */
  #report(error: unknown, message: string): void {
    const reason = messageOf(error);
    if (reason !== this.#reported) this.#context.logger.warn({ reason }, message);
    this.#reported = reason;
  }
}
