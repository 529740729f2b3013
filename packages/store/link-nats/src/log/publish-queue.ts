import type { LogBatch } from '@skerry/replica';
import type { Part } from '../parts.ts';

/** One batch that waits to be published. */
export interface QueuedBatch {
  readonly batch: LogBatch;
  /** The stream has confirmed the bytes before `confirmed`. Those before `sent` are confirmed or in flight. */
  confirmed: number;
  sent: number;
  state: 'waiting' | 'sent' | 'stored' | 'refused';
  /** No batch before this one is missing, so its acknowledgment covers them all. */
  isContiguous: boolean;
}

/** The unacknowledged batches of one log, in order. It outlives connections, so a large batch resumes where it was interrupted. */
export class PublishQueue {
  readonly #batches: QueuedBatch[] = [];
  /** The index of the first batch that may have unsent parts. */
  #cursor = 0;
  /** The last entry that is acknowledged, and the last one that is acknowledged or queued. Neither passes a missing batch. */
  #stored: number;
  #accepted: number;
  #lastOffered: number;
  /** A batch was dropped or rejected, and has not been offered again. */
  #hasGap = false;

  constructor(first: number) {
    this.#stored = this.#accepted = this.#lastOffered = first - 1;
  }

  /** Records that the replica offers a batch. Returns false if the queue has its entries, whose acknowledgment is only late. */
  offer({ first, last }: LogBatch): boolean {
    // The core starts again at the first entry that it still needs to publish.
    if (first <= this.#lastOffered || first <= this.#accepted + 1) this.#hasGap = this.#isQueued(last) && this.#hasGap;
    this.#lastOffered = last;
    return !this.#isQueued(last);
  }

  #isQueued(entry: number): boolean {
    return this.#batches.length > 0 && entry > this.#stored && entry <= this.#accepted;
  }

  add(batch: LogBatch): void {
    if (!this.#hasGap) this.#accepted = Math.max(this.#accepted, batch.last);
    this.#batches.push({ batch, confirmed: 0, sent: 0, state: 'waiting', isContiguous: !this.#hasGap });
  }

  /** The offered batch was not added. */
  drop(): void {
    this.#hasGap = true;
  }

  /** Gives up a batch that the stream will never accept. */
  refuse(queued: QueuedBatch): void {
    queued.state = 'refused';
    for (const later of this.#batches.slice(this.#batches.indexOf(queued))) later.isContiguous = false;
    this.#accepted = Math.min(this.#accepted, queued.batch.first - 1);
    this.#hasGap = true;
  }

  /** Takes the next unsent part, or returns null. */
  nextPart(bytesMax: number): { readonly queued: QueuedBatch; readonly part: Part } | null {
    for (; this.#cursor < this.#batches.length; this.#cursor++) {
      const queued = this.#batches[this.#cursor] as QueuedBatch;
      if (queued.state !== 'waiting') continue;
      const { bytes } = queued.batch;
      const part = {
        offset: queued.sent,
        total: bytes.length,
        bytes: bytes.subarray(queued.sent, queued.sent + bytesMax),
      };
      queued.sent += part.bytes.length;
      if (queued.sent === bytes.length) queued.state = 'sent';
      return { queued, part };
    }
    return null;
  }

  confirm(queued: QueuedBatch, { offset, total, bytes }: Part): void {
    if (queued.state === 'refused' || offset !== queued.confirmed) return;
    queued.confirmed += bytes.length;
    if (queued.confirmed === total) queued.state = 'stored';
  }

  /** Treats all unconfirmed parts as unsent. */
  rewind(): void {
    this.#cursor = 0;
    for (const queued of this.#batches) {
      queued.sent = queued.confirmed;
      if (queued.state === 'sent') queued.state = 'waiting';
    }
  }

  /** Removes the finished batches from the head. `stored` is the last acknowledged entry, or null if they did not advance it. */
  shift(): { readonly finished: readonly QueuedBatch[]; readonly stored: number | null } {
    const count = this.#batches.findIndex(({ state }) => state === 'waiting' || state === 'sent');
    const finished = this.#batches.splice(0, count < 0 ? this.#batches.length : count);
    this.#cursor = Math.max(0, this.#cursor - finished.length);
    const counting = finished.filter(({ isContiguous }) => isContiguous);
    for (const { batch } of counting) this.#stored = Math.max(this.#stored, batch.last);
    return { finished, stored: counting.length === 0 ? null : this.#stored };
  }
}
