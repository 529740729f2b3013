import { Latency, type NodeId } from '@skerry/base';
import { isRenewal } from '@skerry/protocol';
import type {
  Answer,
  ClientRequest,
  DirectoryEntry,
  Effects,
  LinkEffects,
  LinkedLives,
  LinkEvents,
  LinkVerdict,
  Now,
  PeerMessage,
  RegionDirectoryEntry,
  RequestHandle,
  Storage,
} from '@skerry/replica';
import { fatalOf, type Fatal } from '../runtime/fatal.ts';
import { LoadMeter } from './load.ts';
import type { NodeCoreLike } from './core-like.ts';
import { Ticker } from './ticker.ts';
import { readClocks, type NodeRuntime } from '../runtime/runtime.ts';

export interface TurnLoopOptions {
  readonly core: NodeCoreLike;
  readonly storage: Pick<Storage, 'submit'>;
  readonly runtime: NodeRuntime;
  readonly tickMs: number;
  /** Sends a turn's messages for one peer, as one frame. */
  readonly send: (to: NodeId, messages: readonly PeerMessage[]) => void;
  /** Delivers all responses of a turn, and reports the requests that began to wait for other regions. */
  readonly answer: (answers: Effects['answers'], parked: Effects['parked']) => void;
  /** Passes the turn's cross-region traffic to the link. */
  readonly link: (effects: LinkEffects) => void;
  readonly onDirectory: (entries: readonly DirectoryEntry[]) => void;
  readonly onRegions: (entries: readonly RegionDirectoryEntry[]) => void;
  /** The data directory is an older copy. The loop has submitted that fact to storage, and has stopped. */
  readonly onOutdated?: (shownBy: NodeId) => void;
  /** The node stands aside. Called after each turn from then on, the first of which has submitted that fact to storage. */
  readonly onHistoryConflict?: () => void;
  readonly onLives: (lives: LinkedLives) => void;
  /** Shows the effects of each turn to an observer, before they are performed. */
  readonly onFlushed?: (effects: Effects | null) => void;
  /** Called at most once, after the loop has stopped. */
  readonly onFatal: (fatal: Fatal) => void;
}

/** A node that has written within this time expects more messages, and collects them into one turn. */
const recentWriteMs = 100;

/**
 * Drives the `NodeCore` of a node. Events from sockets, the disk and the clock are passed to the core as they arrive.
 * Once per iteration of the event loop (a *turn*), after all its events, the loop flushes the core and performs the
 * resulting effects. A turn therefore produces one storage batch (group commit), and one frame per peer and per client.
 * A turn stays short under any load.
 * An exception from the core or a storage failure stops the loop permanently, before anything else is sent.
 */
export class TurnLoop {
  readonly #options: TurnLoopOptions;
  readonly #core: NodeCoreLike;
  readonly #runtime: NodeRuntime;
  /** The callbacks through which the link to other regions reports its events. */
  readonly linkEvents: LinkEvents = {
    receive: (from, frame) => this.handleEvent((now) => this.#core.receiveFrame(from, frame, now)),
    receiving: (from) => this.handleEvent((now) => this.#core.receiving(from, now)),
    entries: (batch) => this.handleEvent((now) => this.#core.receiveEntries(batch, now)),
    published: (partition, origin, last) =>
      this.handleEvent((now) => this.#core.published(partition, origin, last, now)),
    regionUp: (region) => this.handleEvent((now) => this.#core.regionUp(region, now)),
    introduce: (region) => this.#core.introduce(region),
    admit: (caller) => {
      let verdict: LinkVerdict = { code: 'NOT_ADMITTED', detail: 'the node is shutting down' };
      this.handleEvent((now) => (verdict = this.#core.admit(caller, now)));
      return verdict;
    },
    regionDown: (region) => this.handleEvent((now) => this.#core.regionDown(region, now)),
  };
  /** The clocks as read by the first event of this turn, or null between turns. */
  #now: Now | null = null;
  #flushScheduled = false;
  #stopped = false;
  readonly #ticker: Ticker;
  /** True if the core received a tick since the last flush. */
  #ticked = false;
  #turns = 0;
  #ticks = 0;
  /** Batches submitted and not yet durable. */
  #batchesOpen = 0;
  #lastBatchMs = Number.NEGATIVE_INFINITY;
  readonly load: LoadMeter;
  /** The time from submitting a batch until it is durable. */
  readonly syncLatency: Latency = new Latency();

  constructor(options: TurnLoopOptions) {
    this.#options = options;
    this.#core = options.core;
    const runtime = (this.#runtime = options.runtime);
    this.load = new LoadMeter(runtime.activeMs, runtime.nowMs());
    this.#ticker = new Ticker({
      runtime,
      tickMs: options.tickMs,
      onDue: () => this.#tick(),
      // A quiet node's work, such as the sync of renewals, ends too soon to be worth regular ticks.
      idleTicks: () => this.#core.idleTicks() || (this.#core.isQuiet ? 1 : 0),
    });
  }

  /** The clocks as the core sees them: all events of a turn share one reading. */
  get now(): Now {
    return this.#now ?? readClocks(this.#runtime);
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
    this.#scheduleFlush();
  }

  /** Stops the loop. No further messages or responses are sent. */
  stop(): void {
    this.#stopped = true;
    this.#ticker.stop();
  }

  request(handle: RequestHandle, request: ClientRequest): void {
    // This is `handleEvent` without its two closures, because it runs for every request.
    if (this.#stopped) return;
    try {
      if (this.#now === null && isRenewal(request.operation)) return this.#renew(handle, request);
      if (this.#now === null) this.#deliverTicks((this.#now = readClocks(this.#runtime)), false);
      this.#core.request(handle, request, this.#now);
      this.#scheduleFlush();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Most renewals of a fleet only join a waiting batch. They need neither ticks nor a turn, which would double their cost. */
  #renew(handle: RequestHandle, request: ClientRequest): void {
    const now = readClocks(this.#runtime);
    if (!this.#core.request(handle, request, now)) return;
    this.#deliverTicks((this.#now = now), false);
    this.#scheduleFlush();
  }

  cancel(handle: RequestHandle): void {
    this.handleEvent(() => this.#core.cancel(handle));
  }

  /** Requests a progress page from a `changes` watch. */
  watchProgress(handle: RequestHandle): void {
    this.handleEvent(() => this.#core.watchProgress(handle));
  }

  /** Reports that the watcher has room for the next page of the current state. */
  watchReady(handle: RequestHandle): void {
    this.handleEvent((now) => this.#core.watchReady(handle, now));
  }

  /** The core's estimate of the region's cluster time, in milliseconds. */
  clusterNowMs(): number {
    return this.#core.clusterNowMs(this.now);
  }

  receive(from: NodeId, messages: readonly PeerMessage[]): void {
    // An idle node expects nothing else in this turn, so it responds to a heartbeat without another iteration of the event loop.
    const isIdle = this.#ticker.isIdle && !this.#flushScheduled;
    this.#guard(() => {
      const now = (this.#now ??= readClocks(this.#runtime));
      this.#deliverTicks(now, false);
      for (const message of messages) this.#core.receive(from, message, now);
      if (isIdle && now.monoMs - this.#lastBatchMs > recentWriteMs) this.#flush();
      else this.#scheduleFlush();
    });
  }

  peerUp(node: NodeId, features: ReadonlySet<string>): void {
    this.handleEvent((now) => this.#core.peerUp(node, now, features));
  }

  peerDown(node: NodeId, reset: boolean): void {
    this.handleEvent((now) => this.#core.peerDown(node, reset, now));
  }

  setStorageFull(full: boolean, isStalled: boolean = full): void {
    this.handleEvent((now) => this.#core.setStorageFull(full, now, isStalled));
  }

  /**
   * Submits the applied state to storage immediately. Used for a backup, and before a graceful shutdown so that the
   * next start replays nothing.
   */
  saveApplied(): void {
    this.handleEvent((now) => this.#core.saveApplied(now));
    this.#guard(() => this.#flush());
  }

  declareFirstRegion(): void {
    this.handleEvent((now) => this.#core.declareFirstRegion(now));
  }

  confirmClock(): void {
    this.handleEvent((now) => this.#core.confirmClock(now));
  }

  prepareRestore(savedAtMs: number, timeoutMs: number): Promise<Answer> {
    return new Promise((answer) => {
      this.handleEvent((now) => this.#core.prepareRestore({ savedAtMs, timeoutMs, answer }, now));
    });
  }

  /** Stops the loop as if the core had thrown `cause`. */
  fail(cause: unknown): void {
    if (this.#stopped) return;
    this.stop();
    this.#options.onFatal(fatalOf(cause));
  }

  #tick(): void {
    this.load.tick(this.#runtime.nowMs());
    this.#guard(() => {
      this.#now ??= readClocks(this.#runtime);
      this.#deliverTicks(this.#now, true);
      // An idle tick flushes here, without scheduling a callback. If a flush is already scheduled for this turn, it
      // includes the tick's effects.
      if (!this.#flushScheduled) this.#flush();
    });
  }

  /** Passes an event to the core, after the ticks that are due, and schedules the flush of this turn. */
  handleEvent(handle: (now: Now) => void): void {
    this.#guard(() => {
      this.#now ??= readClocks(this.#runtime);
      this.#deliverTicks(this.#now, false);
      handle(this.#now);
      this.#scheduleFlush();
    });
  }

  #deliverTicks(now: Now, byTimer: boolean): void {
    const count = this.#ticker.take(now.monoMs, byTimer);
    if (count === 0) return;
    this.#ticks += count;
    this.#ticked = true;
    this.#core.tick(now, count);
  }

  #scheduleFlush(): void {
    if (this.#flushScheduled || this.#stopped) return;
    this.#flushScheduled = true;
    this.#runtime.nextTurn(this.#flushAsScheduled);
  }

  readonly #flushAsScheduled = (): void => {
    this.#flushScheduled = false;
    this.#guard(() => this.#flush());
  };

  #flush(): void {
    this.#turns++;
    const now = this.now;
    this.#now = null;
    const effects = this.#core.flush(now, this.#runtime.turnBudget(now.monoMs));
    this.#options.onFlushed?.(effects);
    if (effects !== null) {
      if (effects.batch !== null) this.#lastBatchMs = now.monoMs;
      this.#performEffects(effects);
    }
    const { outdatedBy } = this.#core.status;
    if (outdatedBy !== null) {
      this.stop();
      return this.#options.onOutdated?.(outdatedBy);
    }
    if (this.#core.status.historyConflict !== null) this.#options.onHistoryConflict?.();
    if (this.#stopped) return;
    // Deferred work continues after the timers and socket events that are already due, which include heartbeats.
    if (this.#core.isBehind) this.#scheduleFlush();
    this.#ticker.scheduleNext(now.monoMs, this.#ticked);
    this.#ticked = false;
  }

  #performEffects({ batch, messages, answers, parked, directory, regions, lives, link }: Effects): void {
    // Start the disk write first, because it takes longest. The core holds back every message that depends on it.
    if (batch !== null) this.#submit(batch.id, batch.writes);
    for (const [to, list] of messages) this.#options.send(to, list);
    if (directory !== null) this.#options.onDirectory(directory);
    // The link must know a region before anything is sent to it.
    if (lives !== undefined) this.#options.onLives(lives);
    if (regions !== null) this.#options.onRegions(regions);
    if (link !== null) this.#options.link(link);
    if (answers.length > 0 || parked.length > 0) this.#options.answer(answers, parked);
  }

  #submit(id: number, writes: Parameters<Storage['submit']>[0]): void {
    const submittedMs = this.#runtime.nowMs();
    this.load.setBatches(++this.#batchesOpen, submittedMs);
    this.#options.storage.submit(writes).then(
      () => {
        const doneMs = this.#runtime.nowMs();
        this.load.setBatches(--this.#batchesOpen, doneMs);
        this.syncLatency.observe(doneMs - submittedMs);
        this.handleEvent((now) => this.#core.onDurable(id, now));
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
