import type { SeededRandom } from '@skerry/base';
import type { EventQueue } from '../time/event-queue.ts';
import { draw, type Range } from '../time/range.ts';

export interface RoadShape {
  /** The one-way delay. */
  readonly delayMs: Range;
  /** The bandwidth; 125 is 1 Mbit/s. */
  readonly bytesPerMs: number;
}

/** The size of the send buffer in the sender's kernel. */
const kernelBytes = 64 * 1_024;

/**
 * One direction of a client's network link. The data of all connections shares its bandwidth, and arrives in order.
 * While the link is cut, nothing arrives, but nothing is lost either, because TCP retransmits it.
 */
export class Road {
  readonly #queue: EventQueue;
  readonly #random: SeededRandom;
  readonly #shape: RoadShape;
  /** The time at which the link will have transmitted everything sent so far. */
  #freeAtMs = 0;
  #lastArrivalMs = 0;
  #cut = false;
  #held: (() => void)[] = [];

  constructor(queue: EventQueue, random: SeededRandom, shape: RoadShape) {
    this.#queue = queue;
    this.#random = random;
    this.#shape = shape;
  }

  get isCut(): boolean {
    return this.#cut;
  }

  /** True if everything that was sent has arrived. */
  get isIdle(): boolean {
    return this.#lastArrivalMs < this.#queue.nowMs && this.#held.length === 0;
  }

  /** The number of unsent bytes that do not fit in the kernel's send buffer. */
  get bufferedBytes(): number {
    const left = (this.#freeAtMs - this.#queue.nowMs) * this.#shape.bytesPerMs;
    return left > kernelBytes ? Math.floor(left - kernelBytes) : 0;
  }

  /**
   * Sends `bytes`, and calls `onTaken` when the kernel has accepted all of them. Returns the arrival times of the first
   * and the last byte, assuming that the link is not cut.
   */
  send(bytes: number, arrive: () => void, onTaken?: () => void): { readonly fromMs: number; readonly toMs: number } {
    const { delayMs, bytesPerMs } = this.#shape;
    this.#freeAtMs = Math.max(this.#freeAtMs, this.#queue.nowMs) + bytes / bytesPerMs;
    if (onTaken !== undefined) this.#queue.at(this.#freeAtMs - kernelBytes / bytesPerMs, onTaken);
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, this.#freeAtMs + draw(this.#random, delayMs));
    this.#queue.at(this.#lastArrivalMs, () => this.#arrive(arrive));
    return { fromMs: this.#lastArrivalMs - bytes / bytesPerMs, toMs: this.#lastArrivalMs };
  }

  cut(): void {
    this.#cut = true;
  }

  heal(): void {
    if (!this.#cut) return;
    this.#cut = false;
    for (const arrive of this.#held.splice(0)) this.#queue.after(0, () => this.#arrive(arrive));
  }

  #arrive(arrive: () => void): void {
    // Data that is held back keeps its order, even if the link is cut again.
    if (this.#cut) this.#held.push(arrive);
    else arrive();
  }
}
