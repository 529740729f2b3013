import type { SeededRandom } from '@skerry/base';
import type { EventQueue } from '../event-queue.ts';
import { draw, type Range } from '../range.ts';

export interface RoadShape {
  /** One way. */
  readonly delayMs: Range;
  /** 125 is a megabit in a second. */
  readonly bytesPerMs: number;
}

/** What the sender's kernel takes before the line does. */
const kernelBytes = 64 * 1_024;

/**
 * One way of a line: what is sent passes in order, at the line's speed, whatever connections it belongs to. While the way is
 * cut nothing arrives and nothing is lost: TCP sends it again.
 */
export class Road {
  readonly #queue: EventQueue;
  readonly #random: SeededRandom;
  readonly #shape: RoadShape;
  /** When the line has passed all that was sent. */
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

  /** What waits in front of the sender's kernel. */
  get bufferedBytes(): number {
    const left = (this.#freeAtMs - this.#queue.nowMs) * this.#shape.bytesPerMs;
    return Math.max(0, Math.floor(left - kernelBytes));
  }

  /** `onTaken` is told when the kernel has it all. Returns when its first and its last byte come, unless the way is cut. */
  send(bytes: number, arrive: () => void, onTaken?: () => void): { readonly fromMs: number; readonly toMs: number } {
    const { delayMs, bytesPerMs } = this.#shape;
    this.#freeAtMs = Math.max(this.#freeAtMs, this.#queue.nowMs) + bytes / bytesPerMs;
    if (onTaken !== undefined) this.#queue.at(this.#freeAtMs - kernelBytes / bytesPerMs, onTaken);
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs + 0.001, this.#freeAtMs + draw(this.#random, delayMs));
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
    // What was cut off goes first, also where it is cut off once more.
    if (this.#cut) this.#held.push(arrive);
    else arrive();
  }
}
