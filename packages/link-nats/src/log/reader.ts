import {
  jetstream,
  jetstreamManager,
  type ConsumerMessages,
  type ConsumerNotification,
  type JetStreamManager,
  type JsMsg,
} from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { Pause, retryBackoff } from '../retry.ts';
import { reasonOf, type LinkContext } from '../context.ts';
import { idleSlowdownOf, readWindowOf } from '../limits.ts';
import { PartJoiner } from '../parts.ts';
import { readLogHeader, type LogAddress } from './message.ts';
import { findStart, type Peek, type PeekableLog } from './search.ts';

/** A pull request expires after this time, and the consumer then sends a new one. */
const pullExpiresMs = 10_000;
/** The server sends a heartbeat at this interval while the log is idle. Two missed heartbeats indicate a failure. */
const idleHeartbeatMs = 1000;
/** The server deletes the consumer after its reader has been inactive for this long. */
const inactiveMs = 30_000;

export interface ReaderOptions {
  readonly address: LogAddress;
  /** The first entry to deliver. */
  readonly from: number;
  /** Returns the JetStream domain that currently hosts the stream, or null for the connection's own domain. */
  domain(): string | null;
  /** Returns the number of readers on the connection, including this one. */
  readerCount(): number;
}

/**
 * Reads one log from a given position. It does not rely on any cursor in the NATS server. After any problem, it
 * discards its consumer, searches the stream for its position again, and starts a new consumer there. Problems include
 * a lost consumer, missed heartbeats, a failed audit and a new connection.
 */
export class LogReader {
  readonly #context: LinkContext;
  readonly #options: ReaderOptions;
  readonly #pause = new Pause();
  /** The first entry that has not been delivered yet. */
  #next: number;
  #sought: { readonly from: number; readonly atMs: number };
  #connection: NatsConnection | null = null;
  /** Stops the current read. */
  #interrupt: (why: string) => void = () => {};
  #running = false;

  constructor(context: LinkContext, options: ReaderOptions) {
    this.#context = context;
    this.#options = options;
    this.#next = options.from;
    this.#sought = { from: options.from, atMs: performance.now() };
  }

  /**
   * Starts reading at `from`. If the call is repeated before any entry arrives, the current search continues for up to
   * `auditMs`.
   */
  seek(from: number): void {
    const { auditMs } = this.#context.timing;
    // Otherwise a caller that repeats the request faster than the search completes would never get a result.
    if (from === this.#next && from === this.#sought.from && performance.now() - this.#sought.atMs < auditMs) return;
    this.#sought = { from, atMs: performance.now() };
    this.#next = from;
    this.#interrupt('seek');
    this.#pause.end();
  }

  /** Ends the retry backoff, if any, so that the reader retries immediately. */
  nudge(): void {
    this.#pause.end();
  }

  attach(connection: NatsConnection): void {
    this.#connection = connection;
    this.#interrupt('attach');
    this.#pause.end();
    if (!this.#running) void this.#run();
  }

  detach(): void {
    this.#connection = null;
    this.#interrupt('detach');
    this.#pause.end();
  }

  async #run(): Promise<void> {
    const { timing, counters, logger } = this.#context;
    const backoff = retryBackoff(timing);
    let reported = '';
    this.#running = true;
    for (let connection = this.#connection; connection !== null; connection = this.#connection) {
      const before = this.#next;
      try {
        const why = await this.#read(connection);
        reported = '';
        if (this.#next !== before || why === 'seek') backoff.reset();
        if (why === 'seek' || why === 'attach' || why === 'detach') continue;
      } catch (error) {
        counters.log_read_failures_total++;
        const { region, partition } = this.#options.address;
        const reason = reasonOf(error);
        if (reason !== reported) logger.info({ region, partition, reason }, 'cannot read a NATS stream; retrying');
        reported = reason;
      }
      if (this.#connection !== null) await this.#pause.wait(backoff.nextMs());
    }
    this.#running = false;
  }

  /** Reads until it is interrupted or finds a problem, and returns the reason. */
  async #read(connection: NatsConnection): Promise<string> {
    const { names, timing, limits, counters } = this.#context;
    const { region, partition, origin } = this.#options.address;
    let interrupted: string | null = null;
    const ended = new Promise<string>((resolve) => {
      this.#interrupt = (why) => {
        interrupted ??= why;
        resolve(why);
      };
    });
    const stream = names.stream(region);
    const subject = names.log(region, partition, origin);
    const domain = this.#options.domain();
    const api = { timeout: timing.requestTimeoutMs, ...(domain === null ? {} : { domain }) };
    const manager = await jetstreamManager(connection, { ...api, checkAPI: false });
    const log = new StreamLog(manager, { stream, subject, address: this.#options.address });
    counters.log_seeks_total++;
    const from = this.#next;
    const start = await findStart(log, from);
    if (interrupted !== null) return interrupted;
    const consumer = await jetstream(connection, { ...api }).consumers.get(stream, {
      filter_subjects: subject,
      opt_start_seq: start,
      inactive_threshold: inactiveMs,
    });
    const messageBytes = Math.max(limits.partBytesMax, log.messageBytesMost);
    const progress: Progress = { sequence: 0, joiner: new PartJoiner(limits.bytesMax), from, begun: false };
    const slowdown = idleSlowdownOf(this.#options.readerCount());
    const messages = await consumer.consume({
      max_messages: readWindowOf(limits, { count: this.#options.readerCount(), messageBytes }),
      expires: slowdown * pullExpiresMs,
      idle_heartbeat: slowdown * idleHeartbeatMs,
      callback: (message) => {
        if (interrupted === null) this.#deliver(message, progress);
      },
    });
    void this.#watch(messages);
    let [rounds, auditedSequence] = [0, 0];
    const audit = setInterval(() => {
      const isIdle = progress.sequence === auditedSequence && (progress.behindAt ?? null) === null;
      if (isIdle && ++rounds % slowdown !== 0) return;
      auditedSequence = progress.sequence;
      void this.#audit(log, progress);
    }, timing.auditMs);
    const why = await ended;
    clearInterval(audit);
    await messages.close();
    if (!connection.isClosed()) consumer.delete().catch(() => {});
    return why;
  }

  #deliver(message: JsMsg, progress: Progress): void {
    const { counters, events } = this.#context;
    const { address } = this.#options;
    progress.sequence = message.seq;
    const header = readLogHeader(message.headers, message.data.length, address);
    if (header === null) {
      counters.log_malformed_total++;
      return;
    }
    const { first, last, offset, total } = header;
    const bytes = progress.joiner.add(`${first}-${last}`, { offset, total, bytes: message.data });
    if (bytes === 'waiting') return;
    if (bytes === 'broken') {
      counters.log_malformed_total++;
      return;
    }
    // The search may return an earlier position, so skip batches that end before the requested entry.
    if (!progress.begun && last < progress.from) return;
    progress.begun = true;
    this.#next = Math.max(this.#next, last + 1);
    counters.log_batches_received_total++;
    const { region, partition, origin } = address;
    events.entries({ partition, region, origin, first, last, bytes });
  }

  /**
   * Restarts the reader when the consumer reports a problem. The library's own recovery would resume by the broker's
   * sequence number instead of the log position.
   */
  async #watch(messages: ConsumerMessages): Promise<void> {
    const interrupt = this.#interrupt;
    for await (const notice of messages.status()) if (isTrouble(notice)) interrupt(notice.type);
    interrupt('ended');
  }

  /**
   * Restarts the reader if its position disagrees with the end of the stream. A consumer can stall while it appears
   * healthy, and a recreated stream numbers its messages from 1 again.
   */
  async #audit(log: StreamLog, progress: Progress): Promise<void> {
    const interrupt = this.#interrupt;
    const before = progress.sequence;
    if (progress.auditing === true) return;
    progress.auditing = true;
    try {
      const tail = await log.tail(before);
      const stood = progress.sequence === before;
      const behind = tail !== null && stood && tail.sequence > before;
      const ahead = tail !== null && tail.sequence < progress.sequence;
      // Being behind once may only mean that a message is in transit, so it takes two audits in a row.
      if (ahead || (behind && progress.behindAt === before)) {
        this.#context.counters.log_stalls_total++;
        interrupt('audit');
      }
      progress.behindAt = behind ? before : null;
    } catch (error) {
      interrupt(reasonOf(error));
    } finally {
      progress.auditing = false;
    }
  }
}

/** The progress of one consumer. */
interface Progress {
  /** The stream sequence of the last received message, or 0 if there is none yet. */
  sequence: number;
  readonly joiner: PartJoiner;
  /** The first entry that the consumer should deliver. `begun` is true once a batch that reaches it has arrived. */
  readonly from: number;
  begun: boolean;
  auditing?: boolean;
  /** The value of `sequence` at the last audit, if that audit found the reader behind the log. */
  behindAt?: number | null;
}

function isTrouble({ type }: ConsumerNotification): boolean {
  switch (type) {
    case 'heartbeats_missed':
    case 'consumer_not_found':
    case 'stream_not_found':
    case 'consumer_deleted':
    case 'ordered_consumer_recreated':
    case 'reset':
    case 'no_responders':
    case 'exceeded_limits':
    case 'consumer_unpinned':
      return true;
    case 'debug':
    case 'discard':
    case 'next':
    case 'heartbeat':
    case 'flow_control':
    case 'consumer_pinned':
      return false;
    default:
      return false;
  }
}

interface StreamLogOptions {
  readonly stream: string;
  readonly subject: string;
  readonly address: LogAddress;
}

/** Reads single messages of one subject through the JetStream API. */
class StreamLog implements PeekableLog {
  /** The size of the largest message seen so far. The publisher may use a larger part size than this node. */
  messageBytesMost = 0;
  readonly #manager: JetStreamManager;
  readonly #options: StreamLogOptions;

  constructor(manager: JetStreamManager, options: StreamLogOptions) {
    this.#manager = manager;
    this.#options = options;
  }

  /**
   * Returns the last message. It queries the stream's state first, because a request for a message of a stream that is
   * being created crashes nats-server 2.9.10. Fails if the stream was recreated after sequence `beyond` was read, and
   * is still empty.
   */
  async tail(beyond: number = 0): Promise<Peek | null> {
    const { state } = await this.#manager.streams.info(this.#options.stream);
    if (state.last_seq === 0 && beyond > 0) throw new Error('stream is empty');
    if (state.messages === 0 || state.last_seq === beyond) return null;
    return this.#peek({ last_by_subj: this.#options.subject });
  }

  at(sequence: number): Promise<Peek | null> {
    return this.#peek({ seq: sequence, next_by_subj: this.#options.subject });
  }

  async #peek(query: { last_by_subj: string } | { seq: number; next_by_subj: string }): Promise<Peek | null> {
    const found = await this.#manager.streams.getMessage(this.#options.stream, query);
    if (found === null) return null;
    this.messageBytesMost = Math.max(this.messageBytesMost, found.data.length);
    const header = readLogHeader(found.header, found.data.length, this.#options.address);
    // A message that no link wrote has no position, so it counts as entry 0. Starting to read there is harmless.
    return { sequence: found.seq, first: header?.first ?? 0, last: header?.last ?? 0 };
  }
}
