import type { RegionId } from '@skerry/base';
import type { LinkEvents, LinkVerdict } from '@skerry/replica';

/** Records the events of a link. */
export class RecordedEvents implements LinkEvents {
  readonly frames: string[] = [];
  readonly up: Set<RegionId> = new Set();
  readonly changes: string[] = [];
  receivingCount = 0;

  receive(from: RegionId, frame: Uint8Array): void {
    this.frames.push(`${from}: ${new TextDecoder().decode(frame.subarray(0, 40))}`);
  }

  receiving(): void {
    this.receivingCount++;
  }

  entries(): void {
    throw new Error('there is no log');
  }

  published(): void {
    throw new Error('there is no log');
  }

  regionUp(region: RegionId): void {
    this.up.add(region);
    this.changes.push(`up ${region}`);
  }

  introduce(): Uint8Array {
    return Uint8Array.of(0);
  }

  admit(): LinkVerdict {
    return { pairing: 'any' };
  }

  regionDown(region: RegionId): void {
    this.up.delete(region);
    this.changes.push(`down ${region}`);
  }
}

/** Polls until `fact` returns true. Fails with the description `what` after `timeoutMs`. */
export async function until(what: string, fact: () => boolean, timeoutMs = 30_000): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  while (!fact()) {
    if (performance.now() > deadlineMs) throw new Error(`waited ${timeoutMs} ms in vain: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}
