import { messageOf } from '@skerry/base';
import type { NatsConnection } from '@nats-io/transport-node';
import { Pause, retryBackoff } from '../retry.ts';
import type { Arrivals } from '../arrivals.ts';
import type { LinkContext } from '../context.ts';
import { idleSlowdownOf, logPartBytesOf } from '../limits.ts';
import { PartJoiner } from '../parts.ts';
import { JetStreamApi } from './api.ts';
import { Audit, type AuditFinding } from './audit.ts';
import { Consumer, type Delivery, type LogSubject } from './consumer.ts';
import { HeaderLog } from './header-log.ts';
import { readLogHeader, type LogAddress } from './message.ts';
import { heartbeatMs, Pulls, type ReadWindow } from './pulls.ts';
import { findStart } from './search.ts';
import { consumerProblemOf, readProblemOf, type StreamProblem } from './stream-problem.ts';

export interface ReaderOptions {
  readonly address: LogAddress;
  /** The first entry to deliver. */
  readonly from: number;
  readonly window: ReadWindow;
  readonly arrivals: Arrivals;
  /** Returns the JetStream domain that currently hosts the stream, or null for the connection's own domain. */
  domain(): string | null;
  /** Returns the number of readers on the connection, including this one. */
  readonly readerCount: () => number;
  /** Returns how late a response may be because of the distance to the stream. */
  readonly allowanceMs: () => number;
  /** Returns whether the region that owns the stream is up. */
  readonly isRegionUp: () => boolean;
}

/** How far the stream has been read since the last search. It outlives consumers and connections. */
interface Progress {
  /** The last received message, or null if there is none yet. */
  last: Pick<Delivery, 'sequence' | 'timestamp'> | null;
  readonly joiner: PartJoiner;
  /** The first entry to deliver. `begun` is true once a batch that reaches it has arrived. */
  readonly from: number;
  begun: boolean;
}

/** Why a read has ended. After `restart`, the next one begins without a backoff. */
type Ending = 'restart' | AuditFinding;

/**
 * Reads one log from a given position. It does not rely on any cursor in the NATS server. After any problem, it discards its
 * consumer and starts a new one at the last message that it has received. If the stream no longer has that message, the reader
 * searches for its position again. Problems include a lost consumer, a failed audit and a new connection.
 */
export class LogReader {
  readonly #context: LinkContext;
  readonly #options: ReaderOptions;
  readonly #subject: LogSubject;
  readonly #pause = new Pause();
  /** The first entry that has not been delivered yet. */
  #next: number;
  #progress: Progress | null = null;
  #sought: { readonly from: number; readonly atMs: number };
  #connection: NatsConnection | null = null;
  /** Stops the current read. */
  #interrupt: (why: Ending) => void = () => {};
  #running = false;
  #problem: StreamProblem | null = null;
  /** When the reads began to fail while the stream's region was up. Null once a consumer has responded. */
  #failingSinceMs: number | null = null;
  /** Set once those failures have lasted too long. */
  #unreadable: StreamProblem | null = null;

  constructor(context: LinkContext, options: ReaderOptions) {
    const { names } = context;
    const { region, partition, origin } = options.address;
    this.#context = context;
    this.#options = options;
    this.#subject = {
      stream: names.stream(region),
      subject: names.log(region, partition, origin),
      inbox: names.inbox(context.region),
    };
    this.#next = options.from;
    this.#sought = { from: options.from, atMs: performance.now() };
  }

  /** Null unless JetStream refuses this reader's consumer, or the stream stays unreadable while its region is up. */
  get problem(): StreamProblem | null {
    return this.#problem ?? (this.#options.isRegionUp() ? this.#unreadable : null);
  }

  /**
   * Starts reading at `from`. If the call is repeated before any entry arrives, the current search continues for up to
   * `auditMs`, or longer on a slow link.
   */
  seek(from: number): void {
    const patienceMs = this.#context.timing.auditMs + this.#options.allowanceMs();
    // Otherwise a caller that repeats the request faster than the search completes would never get a result.
    if (from === this.#next && from === this.#sought.from && performance.now() - this.#sought.atMs < patienceMs) return;
    this.#sought = { from, atMs: performance.now() };
    if (from !== this.#next) this.#progress = null;
    this.#next = from;
    this.#restart();
  }

  /** Ends the retry backoff, if any, so that the reader retries immediately. */
  nudge(): void {
    this.#pause.end();
  }

  attach(connection: NatsConnection): void {
    this.#connection = connection;
    this.#restart();
    if (!this.#running) void this.#run();
  }

  detach(): void {
    this.#connection = null;
    this.#problem = null;
    this.#forgetFailures();
    this.#restart();
  }

  #restart(): void {
    this.#interrupt('restart');
    this.#pause.end();
  }

  async #run(): Promise<void> {
    const { timing, counters, logger } = this.#context;
    const { region, partition } = this.#options.address;
    const backoff = retryBackoff(timing);
    let reported = '';
    this.#running = true;
    for (let connection = this.#connection; connection !== null; connection = this.#connection) {
      const before = this.#next;
      try {
        const why = await this.#read(connection);
        reported = '';
        if (why === 'stalled' || why === 'rewound') counters.log_stalls_total++;
        if (why === 'rewound') this.#progress = null;
        if (this.#next !== before || why === 'restart') backoff.reset();
        if (why === 'restart') continue;
        if (why === 'silent') this.#noteFailure('its consumer sends nothing');
        else if (typeof why === 'object') this.#noteFailure(why.error);
      } catch (error) {
        counters.log_read_failures_total++;
        const [reason, problem] = [messageOf(error), consumerProblemOf(error, this.#subject.stream)];
        this.#problem = problem;
        if (reason !== reported && problem !== null)
          logger.warn({ region, partition }, `${problem.what} ${problem.todo}`);
        else if (reason !== reported) logger.info({ region, partition, reason }, 'cannot read a NATS stream; retrying');
        reported = reason;
        if (problem === null) this.#noteFailure(reason);
      }
      if (this.#connection === connection) await this.#pause.wait(backoff.nextMs());
    }
    this.#running = false;
  }

  /** Reads also fail while JetStream elects a leader, or while a region that has just started creates its stream. */
  #noteFailure(reason: string): void {
    if (this.#connection === null || !this.#options.isRegionUp()) return this.#forgetFailures();
    const { timing, logger } = this.#context;
    const { region, partition } = this.#options.address;
    this.#failingSinceMs ??= performance.now();
    if (performance.now() - this.#failingSinceMs < 3 * (timing.retryMsMax + timing.auditMs)) return;
    const problem = readProblemOf(reason, { region, stream: this.#subject.stream, domain: this.#options.domain() });
    if (this.#unreadable === null) logger.warn({ region, partition }, `${problem.what} ${problem.todo}`);
    this.#unreadable = problem;
  }

  #noteSuccess(): void {
    const { region, partition } = this.#options.address;
    if (this.#unreadable !== null) this.#context.logger.info({ region, partition }, 'a NATS stream is readable again');
    this.#forgetFailures();
  }

  #forgetFailures(): void {
    this.#failingSinceMs = null;
    this.#unreadable = null;
  }

  /** Reads until it is interrupted or finds a problem. */
  async #read(connection: NatsConnection): Promise<Ending> {
    const { requestTimeoutMs } = this.#context.timing;
    const interruption = new AbortController();
    this.#interrupt = (why) => interruption.abort(why);
    const { signal } = interruption;
    const timeoutMs = (): number => Math.max(requestTimeoutMs, this.#options.allowanceMs());
    const api = new JetStreamApi(connection, { domain: this.#options.domain(), timeoutMs });
    this.#context.counters.log_seeks_total++;
    if (this.#progress === null || this.#progress.last === null)
      this.#progress = {
        last: null,
        joiner: new PartJoiner(this.#context.limits.bytesMax),
        from: this.#next,
        begun: false,
      };
    const progress = this.#progress;
    const start = progress.last?.sequence ?? (await this.#search(api, progress.from));
    if (signal.aborted) return signal.reason as Ending;
    const consumer = await Consumer.create(api, { ...this.#subject, start });
    this.#problem = null;
    try {
      if (signal.aborted) return signal.reason as Ending;
      if (progress.last !== null && consumer.pendingCount === 0) return 'rewound';
      return await this.#consume(consumer, { api, progress, start });
    } finally {
      consumer.close();
    }
  }

  #search(api: JetStreamApi, from: number): Promise<number> {
    const { address, arrivals } = this.#options;
    const onProgress = (): void => arrivals.record(address.region, { hasMore: true });
    return findStart(new HeaderLog(api, { ...this.#subject, origin: address, onProgress }), from);
  }

  #consume(
    consumer: Consumer,
    { api, progress, start }: { readonly api: JetStreamApi; readonly progress: Progress; readonly start: number },
  ): Promise<Ending> {
    const { limits, timing } = this.#context;
    const { window, readerCount, allowanceMs } = this.#options;
    const slowdown = idleSlowdownOf(readerCount());
    return new Promise((resolve) => {
      let [isOver, deliveredCount] = [false, 0];
      const end = (why: Ending): void => {
        if (isOver) return;
        isOver = true;
        audit.close();
        pulls.close(performance.now());
        resolve(why);
      };
      consumer.listen({
        delivery: (delivery) => {
          if (isOver) return;
          // A server drops messages when a connection between two servers breaks.
          if (delivery.number !== ++deliveredCount) return end('stalled');
          const repeated = deliveredCount === 1 ? progress.last : null;
          if (
            repeated !== null &&
            (repeated.sequence !== delivery.sequence || repeated.timestamp !== delivery.timestamp)
          )
            return end('rewound');
          this.#noteSuccess();
          audit.onDelivery(delivery.sequence);
          pulls.onDelivery(delivery, performance.now());
          if (repeated === null) this.#deliver(delivery, progress);
        },
        status: (status) => {
          if (isOver) return;
          if (status.kind === 'failed') return end({ error: status.reason });
          this.#noteSuccess();
          audit.onStatus();
          pulls.onStatus(status, performance.now());
        },
      });
      const pulls = new Pulls(
        {
          window,
          pendingCount: consumer.pendingCount,
          countMax: consumer.pullCountMax,
          partBytes: logPartBytesOf(api.connection, limits),
          slowdown,
          readerCount,
          send: (request) => consumer.pull(request),
        },
        performance.now(),
      );
      const audit = new Audit(api, {
        ...this.#subject,
        pulls,
        sequence: start - 1,
        intervalMs: timing.auditMs,
        slowdown,
        silenceMsMax: () => 2 * slowdown * heartbeatMs + allowanceMs(),
        onFinding: end,
      });
      this.#interrupt = end;
    });
  }

  #deliver({ message, sequence, timestamp, pendingCount }: Delivery, progress: Progress): void {
    const { counters, events } = this.#context;
    const { address, arrivals } = this.#options;
    progress.last = { sequence, timestamp };
    const header = readLogHeader(message.headers, message.data.length, address);
    if (header === null) {
      counters.log_malformed_total++;
      return;
    }
    const { first, last, offset, total } = header;
    const bytes = progress.joiner.add(`${first}-${last}`, { offset, total, bytes: message.data });
    arrivals.record(address.region, { hasMore: bytes === 'waiting' || pendingCount > 0 });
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
}
