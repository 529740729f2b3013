import { performance } from 'node:perf_hooks';
import { Latency, type NodeId } from '@skerry/base';
import type {
  Answer,
  ClientRequest,
  DirectoryEntry,
  Effects,
  LinkEffects,
  LinkEvents,
  Now,
  PeerMessage,
  RegionDirectoryEntry,
  RequestHandle,
  Storage,
} from '@skerry/replica';
import { fatalOf, type Fatal } from './fatal.ts';
import { Load } from './load.ts';
import type { ReadClocks, ReplicaLike } from './replica-like.ts';
import { Ticker } from './ticker.ts';

export interface TurnLoopOptions {
  readonly replica: ReplicaLike;
  readonly storage: Pick<Storage, 'submit'>;
  readonly readClocks: ReadClocks;
  readonly tickMs: number;
  /** One frame for one peer. */
  readonly send: (to: NodeId, messages: readonly PeerMessage[]) => void;
  /** All responses of a turn, and the requests that began to wait for other regions. */
  readonly answer: (answers: Effects['answers'], parked: Effects['parked']) => void;
  /** What the link to other regions is to carry. */
  readonly link: (effects: LinkEffects) => void;
  readonly onDirectory: (entries: readonly DirectoryEntry[]) => void;
  readonly onRegions: (entries: readonly RegionDirectoryEntry[]) => void;
  /** Called once; the loop has stopped by then. */
  readonly onFatal: (fatal: Fatal) => void;
}

/**
 * What can wait is done for so long in one turn, and then goes on in the next one. Heartbeats come every 50 ms; whoever asks for
 * little waits for a few turns.
 */
const flushMsMax = 2;
/** A node that has written within this time expects more messages, and collects them into one turn. */
const writingMs = 100;

/**
 * The turns of one node: events of the sockets, the disk and the clock go into the replica as they come; once per turn
 * of the event loop, after all of its events, what they came to is carried out. Thus one turn makes one storage batch
 * (group commit), one frame per peer and one per client. However much there is to do, a turn is short.
 *
 * Whatever the replica throws, and every failure of storage, stops the loop for good before anything else is sent.
 */
export class TurnLoop {
  readonly #options: TurnLoopOptions;
  readonly #replica: ReplicaLike;
  /** Where the link to other regions tells what happens. */
  readonly linkEvents: LinkEvents = {
    receive: (from, frame) => this.#event((now) => this.#replica.receiveFrame(from, frame, now)),
    entries: (batch) => this.#event((now) => this.#replica.receiveEntries(batch, now)),
    published: (partition, origin, last) => this.#event((now) => this.#replica.published(partition, origin, last, now)),
    regionUp: (region) => this.#event((now) => this.#replica.regionUp(region, now)),
    rememberedBy: (region) => this.#event((now) => this.#replica.rememberedBy(region, now)),
    regionDown: (region) => this.#event((now) => this.#replica.regionDown(region, now)),
  };
  /** The clocks as read by the first event of this turn; null between turns. */
  #now: Now | null = null;
  #flushScheduled = false;
  #stopped = false;
  readonly #ticker: Ticker;
  /** A tick was handed in since the last flush. */
  #ticked = false;
  #turns = 0;
  #ticks = 0;
  /** Batches submitted and not yet durable. */
  #batchesOpen = 0;
  #lastBatchMs = Number.NEGATIVE_INFINITY;
  readonly load: Load = new Load(() => performance.eventLoopUtilization().active, performance.now());
  /** From handing in a batch until it is on disk. */
  readonly syncLatency: Latency = new Latency();

  constructor(options: TurnLoopOptions) {
    this.#options = options;
    this.#replica = options.replica;
    this.#ticker = new Ticker({
      tickMs: options.tickMs,
      onDue: () => this.#tick(),
      restTicks: () => this.#replica.restTicks(),
    });
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  get turns(): number {
    return this.#turns;
  }

  get ticks(): number {
    return this.#ticks;
  }

  get batchesOpen(): number {
    return this.#batchesOpen;
  }

  start(): void {
    this.#ticker.start();
    this.#schedule();
  }

  /** Nothing more is sent or answered. */
  stop(): void {
    this.#stopped = true;
    this.#ticker.stop();
  }

  request(handle: RequestHandle, request: ClientRequest): void {
    // This is #event without its two closures, because it runs for every request.
    if (this.#stopped) return;
    try {
      if (this.#now === null) this.#takeTicks((this.#now = this.#options.readClocks()), false);
      this.#replica.request(handle, request, this.#now);
      this.#schedule();
    } catch (error) {
      this.fail(error);
    }
  }

  cancel(handle: RequestHandle): void {
    this.#event(() => this.#replica.cancel(handle));
  }

  /** The asker of a watch has room for the next page of the current state. */
  watchProgress(handle: RequestHandle): void {
    this.#event(() => this.#replica.watchProgress(handle));
  }

  watchReady(handle: RequestHandle): void {
    this.#event((now) => this.#replica.watchReady(handle, now));
  }

  /** The region's cluster time, milliseconds, as far as the replica knows it. */
  clusterNowMs(): number {
    return this.#replica.clusterNowMs(this.#now ?? this.#options.readClocks());
  }

  receive(from: NodeId, messages: readonly PeerMessage[]): void {
    // An idle node expects nothing else in this turn, so it responds to a heartbeat without another iteration of the event loop.
    const isResting = this.#ticker.resting && !this.#flushScheduled;
    this.#guard(() => {
      const now = (this.#now ??= this.#options.readClocks());
      this.#takeTicks(now, false);
      for (const message of messages) this.#replica.receive(from, message, now);
      if (isResting && now.monoMs - this.#lastBatchMs > writingMs) this.#flush();
      else this.#schedule();
    });
  }

  peerUp(node: NodeId, features: ReadonlySet<string>): void {
    this.#event((now) => this.#replica.peerUp(node, now, features));
  }

  peerDown(node: NodeId, reset: boolean): void {
    this.#event((now) => this.#replica.peerDown(node, reset, now));
  }

  setStorageFull(full: boolean): void {
    this.#event((now) => this.#replica.setStorageFull(full, now));
  }

  /** What is applied goes to storage now: before a clean stop, so that the next start replays nothing, and for a backup. */
  saveApplied(): void {
    this.#event((now) => this.#replica.saveApplied(now));
    this.#guard(() => this.#flush());
  }

  declareFirstRegion(): void {
    this.#event((now) => this.#replica.declareFirstRegion(now));
  }

  prepareRestore(savedAtMs: number, timeoutMs: number): Promise<Answer> {
    return new Promise((answer) => {
      this.#event((now) => this.#replica.prepareRestore({ savedAtMs, timeoutMs, answer }, now));
    });
  }

  /** Stops the loop as if the replica had thrown `cause`. */
  fail(cause: unknown): void {
    if (this.#stopped) return;
    this.stop();
    this.#options.onFatal(fatalOf(cause));
  }

  #tick(): void {
    this.load.tick(performance.now());
    this.#guard(() => {
      this.#now ??= this.#options.readClocks();
      this.#takeTicks(this.#now, true);
      // An idle tick ends here: no callback is scheduled for it. If events of this turn are waiting for their flush,
      // what the tick came to goes with them.
      if (!this.#flushScheduled) this.#flush();
    });
  }

  #event(handle: (now: Now) => void): void {
    this.#guard(() => {
      this.#now ??= this.#options.readClocks();
      this.#takeTicks(this.#now, false);
      handle(this.#now);
      this.#schedule();
    });
  }

  #takeTicks(now: Now, byTimer: boolean): void {
    const count = this.#ticker.take(now.monoMs, byTimer);
    if (count === 0) return;
    this.#ticks += count;
    this.#ticked = true;
    this.#replica.tick(now, count);
  }

  #schedule(): void {
    if (this.#flushScheduled || this.#stopped) return;
    this.#flushScheduled = true;
    setImmediate(this.#flushAsScheduled);
  }

  readonly #flushAsScheduled = (): void => {
    this.#flushScheduled = false;
    this.#guard(() => this.#flush());
  };

  #flush(): void {
    this.#turns++;
    const now = this.#now ?? this.#options.readClocks();
    this.#now = null;
    const endMs = performance.now() + flushMsMax;
    const effects = this.#replica.flush(now, () => performance.now() < endMs);
    if (effects !== null) {
      if (effects.batch !== null) this.#lastBatchMs = now.monoMs;
      this.#carryOut(effects);
    }
    // After the timers and sockets that are due by now: heartbeats are among them.
    if (this.#replica.isBehind) this.#schedule();
    this.#ticker.settle(now.monoMs, this.#ticked);
    this.#ticked = false;
  }

  #carryOut({ batch, messages, answers, parked, directory, regions, link }: Effects): void {
    // The disk first: it takes longest. The replica holds back whatever must not be sent before the disk is done.
    if (batch !== null) this.#submit(batch.id, batch.writes);
    for (const [to, list] of messages) this.#options.send(to, list);
    if (directory !== null) this.#options.onDirectory(directory);
    // A region is known to the link before something is sent to it.
    if (regions !== null) this.#options.onRegions(regions);
    if (link !== null) this.#options.link(link);
    if (answers.length > 0 || parked.length > 0) this.#options.answer(answers, parked);
  }

  #submit(id: number, writes: Parameters<Storage['submit']>[0]): void {
    const submittedMs = performance.now();
    this.load.setBatches(++this.#batchesOpen, submittedMs);
    this.#options.storage.submit(writes).then(
      () => {
        const doneMs = performance.now();
        this.load.setBatches(--this.#batchesOpen, doneMs);
        this.syncLatency.observe(doneMs - submittedMs);
        this.#event((now) => this.#replica.durable(id, now));
      },
      (error: unknown) => this.fail(error),
    );
  }

  #guard(run: () => void): void {
    if (this.#stopped) return;
    try {
      run();
    } catch (error) {
      this.fail(error);
    }
  }
}
