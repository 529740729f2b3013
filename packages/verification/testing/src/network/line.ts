import type { EventQueue } from '../time/event-queue.ts';

export interface LineShape {
  /** The bandwidth; 125 is 1 Mbit/s. */
  readonly bytesPerMs: number;
  /** The time from the transmission of a frame's last byte to its arrival. */
  readonly delayMs: number;
}

interface QueuedFrame {
  /** The bytes that are not transmitted yet, as of the last start or stop of the line. */
  bytes: number;
  readonly deliver: () => void;
}

/** One direction of a narrow line. It transmits one frame at a time, so a small frame waits behind all large ones. */
export class Line {
  /** All bytes that were transmitted, including those that a break has lost. */
  transmittedBytes = 0;
  queuedBytes = 0;
  readonly #queue: EventQueue;
  readonly #shape: LineShape;
  #frames: QueuedFrame[] = [];
  /** The transmission of the first frame, or null if the line is idle or paused. */
  #transmission: { readonly startMs: number } | null = null;
  #isPaused = false;
  #breakCount = 0;

  constructor(queue: EventQueue, shape: LineShape) {
    this.#queue = queue;
    this.#shape = shape;
  }

  send(bytes: number, deliver: () => void): void {
    this.#frames.push({ bytes, deliver });
    this.queuedBytes += bytes;
    this.#start();
  }

  /** Stops transmitting, and loses nothing. */
  pause(): void {
    this.#stop();
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#start();
  }

  /** Loses the queue, the partly transmitted frame and the frames in flight, as a broken connection does. */
  break(): void {
    this.#stop();
    this.#frames = [];
    this.queuedBytes = 0;
    this.#breakCount++;
  }

  #start(): void {
    const [frame] = this.#frames;
    if (frame === undefined || this.#transmission !== null || this.#isPaused) return;
    const transmission = (this.#transmission = { startMs: this.#queue.nowMs });
    const breakCount = this.#breakCount;
    this.#queue.after(frame.bytes / this.#shape.bytesPerMs, () => {
      if (this.#transmission !== transmission) return;
      this.#recordTransmitted(frame, frame.bytes);
      this.#frames.shift();
      this.#queue.after(this.#shape.delayMs, () => {
        if (this.#breakCount === breakCount) frame.deliver();
      });
      this.#start();
    });
  }

  #stop(): void {
    const [frame] = this.#frames;
    if (frame === undefined || this.#transmission === null) return;
    const bytes = Math.floor((this.#queue.nowMs - this.#transmission.startMs) * this.#shape.bytesPerMs);
    this.#recordTransmitted(frame, Math.min(frame.bytes, bytes));
  }

  #recordTransmitted(frame: QueuedFrame, bytes: number): void {
    this.#transmission = null;
    frame.bytes -= bytes;
    this.queuedBytes -= bytes;
    this.transmittedBytes += bytes;
  }
}
