import { Fifo } from '@skerry/base';
import { creditDefault, ShedPolicy } from '@skerry/protocol';
import { ConcurrencyLimit, type Sharing } from './concurrency-limit.ts';

/** The part of a request's record (`OpenRequest`) that admission control uses. */
export interface Admitted<R extends Admitted<R>> {
  /** The request's client and queue. Null until the request is added to a queue. */
  flow: Flow<R> | null;
  /** A `parked` request waits for other regions. Like a `stalled` one, it counts against neither the limit nor the credit. */
  phase: 'queued' | 'started' | 'stalled' | 'parked' | 'done';
  /** True if the request uses one of the slots that are reserved for light clients, outside the concurrency limit. */
  usesReservedSlot: boolean;
  readonly arrivedMs: number;
  startedMs: number;
  /**
   * The queue's count of finished requests when this one started. It yields the number of requests that overlapped this
   * one.
   */
  finishedCountAtStart: number;
  /** The timeout, or null if the request must not be rejected. */
  readonly rejectAfterMs: number | null;
  /** The size of the request. It counts against the queue's memory limit while the request waits. */
  readonly requestBytes: number;
}

/**
 * The requests of one client in one queue. `started` and `stalled` count them by phase; parked requests count as
 * stalled.
 */
export class Flow<R extends Admitted<R>> {
  readonly queue: AdmissionQueue<R>;
  readonly onCredit: (requests: number) => void;
  readonly waiting: Set<R> = new Set();
  startedCount = 0;
  stalledCount = 0;
  /** The last period in which the client counted as busy. */
  busyPeriod = -1;
  /** How many requests the client may have open in this queue. `onCredit` reports each change to the client. */
  credit: number = creditDefault;
  /** True if the client's reads also use the patient queue. It counts those against this credit. */
  hasPatientReads = false;

  constructor(queue: AdmissionQueue<R>, onCredit: (requests: number) => void = () => {}) {
    this.queue = queue;
    this.onCredit = onCredit;
  }
}

export interface AdmissionHost<R> {
  nowMs(): number;
  schedule(delayMs: number, run: () => void): void;
  /** Whether more than one client has been active recently. */
  sharing(nowMs: number): Sharing;
  start(request: R, nowMs: number): void;
  reject(request: R, nowMs: number): void;
}

const tickMs = 50;
const ticksPerPeriod = 5;
/**
 * A request that takes longer than this is waiting for a quorum or a lock. It causes no load, so it stops counting
 * against the limit.
 */
const stalledMs = 500;
/** A client with at most this many open requests is light. Light clients share a reserve beyond the limit, so they rarely wait. */
const lightRequestsMax = 8;
const reservedSlots = 64;
/** A client may send more than its share, so that the node has work ready when a batch completes. */
const creditPerShare = 1.5;
/** Every client may have this many requests open in a queue, however busy the node is. */
export const creditMin: number = 2 * lightRequestsMax;
/** The memory limit for the keys and conditions of the reads that wait in a patient queue. */
const waitingBytesMax = 64 * 1_024 * 1_024;
/**
 * The fraction of a patient queue that busy clients may fill, so that a burst from one token cannot lock out the others
 * (I17).
 */
const busyShare = 0.9;

/**
 * The admit stage for one partition, or for quorum-less writes. Requests beyond the concurrency limit wait here, in order within each
 * client and round-robin between clients. Each client is granted an equal credit, which keeps the rest of its backlog on its own side.
 *
 * A *patient* queue holds reads whose clients have no backlog to drop, and often do not retry. It lets them wait until their deadline.
 * Any other queue sheds its requests early while it keeps growing.
 */
export class AdmissionQueue<R extends Admitted<R>> {
  readonly isPatient: boolean;
  /** When a response last showed that the queue's requests can be served. */
  lastProgressMs: number = Number.NEGATIVE_INFINITY;
  readonly #host: AdmissionHost<R>;
  readonly #limit = new ConcurrencyLimit();
  readonly #policy = new ShedPolicy();
  /** The flows that have waiting requests, in round-robin order. */
  readonly #backlog = new Set<Flow<R>>();
  /** Started requests, oldest first. Finished ones leave when they reach the front. */
  readonly #started = new Fifo<R>();
  #startedCount = 0;
  #reserveCount = 0;
  #finishedCount = 0;
  #waitingCount = 0;
  #waitingBytes = 0;
  /** The highest number of started and waiting requests since the last tick, and in the tick before. */
  #peakDemand = 0;
  #previousPeakDemand = 0;
  #ticks = 0;
  /** The number of busy clients in this period and in the one before. */
  #busyCount = 0;
  #previousBusyCount = 0;
  #isTicking = false;
  #isDrainScheduled = false;

  constructor(host: AdmissionHost<R>, { isPatient }: { readonly isPatient: boolean }) {
    this.#host = host;
    this.isPatient = isPatient;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  hasRoom(request: R, flow: Flow<R>, countMax: number): boolean {
    const share = this.isPatient && flow.waiting.size >= lightRequestsMax ? busyShare : 1;
    return (
      this.#waitingCount < share * countMax && this.#waitingBytes + request.requestBytes <= share * waitingBytesMax
    );
  }

  add(request: R, flow: Flow<R>): void {
    request.flow = flow;
    this.#peakDemand = Math.max(this.#peakDemand, this.#startedCount + this.#waitingCount + 1);
    if (!this.#isTicking) this.#scheduleTick();
    const isLight = flow.startedCount + flow.waiting.size < lightRequestsMax;
    const period = Math.floor(this.#ticks / ticksPerPeriod);
    if (!isLight && flow.busyPeriod !== period) {
      flow.busyPeriod = period;
      this.#busyCount++;
    }
    if (this.#backlog.size === 0 && this.#freeSlots > 0) return this.#start(request, flow, request.arrivedMs);
    // With many clients queued, the reserve would let a few of them overtake the others repeatedly.
    if (isLight && flow.waiting.size === 0 && this.#reserveCount + this.#backlog.size < reservedSlots) {
      this.#reserveSlot(request);
      return this.#start(request, flow, request.arrivedMs);
    }
    request.phase = 'queued';
    flow.waiting.add(request);
    this.#waitingCount++;
    this.#waitingBytes += request.requestBytes;
    this.#backlog.add(flow);
    if (!this.isPatient) this.#policy.arrived();
  }

  /**
   * `respondedMs` is null if the request was canceled or failed, because its duration then does not indicate the load.
   */
  remove(request: R, flow: Flow<R>, respondedMs: number | null): void {
    const { phase } = request;
    if (phase === 'queued') this.#dequeue(request, flow);
    else if (phase === 'stalled' || phase === 'parked') flow.stalledCount--;
    else if (phase === 'started') this.#release(request, flow);
    request.phase = 'done';
    while (this.#started.peek()?.phase === 'done') this.#started.shift();
    if (respondedMs === null) return;
    if (phase !== 'parked') this.#recordSample(request, respondedMs);
    this.#updateCredit(flow);
  }

  /**
   * Frees the slot of a request that waits for other regions. That wait does not indicate the load, so it is not
   * sampled. `servedMs` is null if the node has not served the request yet.
   */
  park(request: R, flow: Flow<R>, servedMs: number | null): void {
    const { phase } = request;
    if (phase !== 'started' && phase !== 'stalled') return;
    request.phase = 'parked';
    if (phase === 'started') {
      flow.stalledCount++;
      this.#release(request, flow);
    }
    if (servedMs !== null) this.#recordSample(request, servedMs);
    this.#updateCredit(flow);
  }

  #recordSample(request: R, respondedMs: number): void {
    const serviceMs = respondedMs - request.startedMs;
    this.#policy.responded(serviceMs);
    this.#limit.recordSample(serviceMs, {
      overlapping: this.#finishedCount + this.#startedCount - request.finishedCountAtStart,
      busyClients: this.#busyClients,
      sharing: this.#host.sharing(respondedMs),
      isReached:
        Math.max(this.#peakDemand, this.#previousPeakDemand, this.#startedCount + this.#waitingCount) >=
        this.#limit.value,
    });
  }

  get #freeSlots(): number {
    return this.#limit.value - this.#startedCount + this.#reserveCount;
  }

  get #busyClients(): number {
    return Math.max(1, this.#busyCount, this.#previousBusyCount, this.#backlog.size);
  }

  #reserveSlot(request: R): void {
    request.usesReservedSlot = true;
    this.#reserveCount++;
  }

  /**
   * True if the flow, whose turn it is, may take a reserved slot. New requests cannot while many clients are queued. The
   * limit of a node that is short of CPU time is then at its minimum, and a fleet would pass in batches of eight.
   */
  #mayUseReserve(flow: Flow<R>): boolean {
    const isLight = flow.startedCount + flow.waiting.size <= lightRequestsMax;
    return isLight && this.#reserveCount < Math.min(reservedSlots, this.#backlog.size);
  }

  #start(request: R, flow: Flow<R>, nowMs: number): void {
    request.phase = 'started';
    request.startedMs = nowMs;
    request.finishedCountAtStart = this.#finishedCount;
    flow.startedCount++;
    this.#startedCount++;
    this.#started.push(request);
    this.#host.start(request, nowMs);
  }

  #release(request: R, flow: Flow<R>): void {
    if (request.usesReservedSlot) this.#reserveCount--;
    flow.startedCount--;
    this.#startedCount--;
    this.#finishedCount++;
    if (this.#backlog.size === 0 || this.#isDrainScheduled) return;
    // Defer the drain until all responses of this turn have been sent and have freed their slots.
    this.#isDrainScheduled = true;
    this.#host.schedule(0, this.#drain);
  }

  #dequeue(request: R, flow: Flow<R>): void {
    request.phase = 'done';
    flow.waiting.delete(request);
    this.#waitingCount--;
    this.#waitingBytes -= request.requestBytes;
    if (flow.waiting.size === 0) this.#backlog.delete(flow);
  }

  /** Adds the credit that the client's reads in the patient queue use. Otherwise its demand here could never reach the limit. */
  allowPatientReads(flow: Flow<R>): void {
    flow.hasPatientReads = true;
    if (flow.credit !== creditDefault) this.#updateCredit(flow);
  }

  #updateCredit(flow: Flow<R>): void {
    const share = Math.max(creditMin, Math.ceil((creditPerShare * this.#limit.value) / this.#busyClients));
    const credit = share + flow.stalledCount + (flow.hasPatientReads ? creditMin : 0);
    // A small change is not worth a message to the client.
    if (Math.abs(credit - flow.credit) < share / 8) return;
    flow.credit = credit;
    flow.onCredit(credit);
  }

  readonly #drain = (): void => {
    this.#isDrainScheduled = false;
    const nowMs = this.#host.nowMs();
    this.#policy.update(nowMs);
    // A `Set` iterator revisits a flow that is deleted and added again, which gives round-robin order.
    for (const flow of this.#backlog) {
      const isFull = this.#freeSlots <= 0;
      if (isFull && !this.#mayUseReserve(flow)) return;
      let quantum = isFull ? 1 : Math.ceil(this.#freeSlots / this.#backlog.size);
      for (const request of flow.waiting) {
        if (this.#rejectIfLate(request, flow, nowMs)) continue;
        this.#dequeue(request, flow);
        this.#policy.served();
        if (isFull) this.#reserveSlot(request);
        this.#start(request, flow, nowMs);
        if (--quantum === 0) break;
      }
      if (this.#backlog.delete(flow)) this.#backlog.add(flow);
    }
  };

  #rejectIfLate(request: R, flow: Flow<R>, nowMs: number): boolean {
    const { rejectAfterMs, arrivedMs } = request;
    if (rejectAfterMs === null || !this.#policy.rejects(nowMs - arrivedMs, rejectAfterMs)) return false;
    this.#dequeue(request, flow);
    this.#host.reject(request, nowMs);
    return true;
  }

  #scheduleTick(): void {
    this.#isTicking = true;
    this.#host.schedule(tickMs, this.#tick);
  }

  readonly #tick = (): void => {
    const nowMs = this.#host.nowMs();
    this.#releaseStalled(nowMs);
    for (const flow of this.#backlog) for (const request of flow.waiting) this.#rejectIfLate(request, flow, nowMs);
    this.#drain();
    if (++this.#ticks % ticksPerPeriod === 0) {
      this.#previousBusyCount = this.#busyCount;
      this.#busyCount = 0;
    }
    const isDecaying = this.#peakDemand < this.#limit.value / 2 && this.#limit.decay();
    this.#previousPeakDemand = this.#peakDemand;
    this.#peakDemand = this.#startedCount + this.#waitingCount;
    this.#isTicking = false;
    if (isDecaying || this.#peakDemand + this.#busyCount + this.#previousBusyCount > 0) this.#scheduleTick();
  };

  #releaseStalled(nowMs: number): void {
    for (let request = this.#started.peek(); request !== undefined; request = this.#started.peek()) {
      const { flow, phase, startedMs } = request;
      if (phase === 'started' && nowMs - startedMs < stalledMs) return;
      this.#started.shift();
      if (phase !== 'started' || flow === null) continue;
      request.phase = 'stalled';
      flow.stalledCount++;
      this.#release(request, flow);
      this.#updateCredit(flow);
    }
  }
}
