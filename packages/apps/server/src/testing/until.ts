import { pauseToPoll } from '../../../../../test/support/harness/until.ts';

/** Polls until `fact` is true. After `timeoutMs`, throws an error that includes `what`. */
export async function until(what: string, fact: () => boolean | Promise<boolean>, timeoutMs = 30_000): Promise<void> {
  const startMs = performance.now();
  while (!(await fact())) {
    if (performance.now() > startMs + timeoutMs) throw new Error(`waited ${timeoutMs} ms in vain: ${what}`);
    await pauseToPoll(startMs, 1);
  }
}
