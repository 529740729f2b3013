import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { withThrottledWorkers } from '../testing/throttle.ts';
import { DocumentWorkers, type DocumentLimits } from './document-workers.ts';
import type { DocumentJob } from './jobs.ts';

const options = { operations: 0, isWanted: (): boolean => true };
let workers: DocumentWorkers;
afterEach(() => workers.stop());

function start(limits: Partial<DocumentLimits>): void {
  workers = new DocumentWorkers({ documentWorkMsMax: 600_000, documentMemoryBytesMax: 2 ** 32, ...limits });
}

function patchOf(operations: readonly object[]): Extract<DocumentJob, { kind: 'patch' }> {
  return { kind: 'patch', chunks: [], format: 'jsonPatch', patch: JSON.stringify(operations), actor: 'aa' };
}

const add = { op: 'add', path: '/l', value: [1] };
/** A few hundred bytes that double a list 40 times. */
const endless = patchOf([add, ...Array.from({ length: 40 }, () => ({ op: 'copy', from: '/l', path: '/l/-' }))]);

test('a small job finishes while a large one runs, and stopping ends the large one', async () => {
  start({});
  const large = workers.run(endless, { ...options, operations: 1_000_000 }).catch((error: unknown) => error);
  await expect(workers.run(patchOf([add]), options)).resolves.toMatchObject({ operations: 2 });
  workers.stop();
  expect(await large).toMatchObject({ code: 'STOPPING' });
});

test('a job ends at the time limit', async () => {
  start({ documentWorkMsMax: 100 });
  await expect(workers.run(endless, options)).rejects.toThrow('raise clientLimits.documentWorkMsMax');
});

// Only Linux reports the CPU time of another process.
test.skipIf(process.platform !== 'linux')(
  'a job that gets too little CPU time to reach the limit may be retried (skipped without Linux)',
  async () => {
    start({ documentWorkMsMax: 300 });
    const large = { ...options, operations: 1_000_000 };
    await workers.run(patchOf([add]), large);
    // The node waits 30 times the limit before it gives up, so its clock runs fast here.
    const now = performance.now.bind(performance);
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => 10 * now());
    onTestFinished(() => clock.mockRestore());
    await expect(withThrottledWorkers(500, () => workers.run(endless, large))).rejects.toMatchObject({
      code: 'OVERLOADED',
    });
  },
);

test('a job ends at the memory limit, and the next one gets a new worker', async () => {
  start({ documentMemoryBytesMax: 64 * 2 ** 20 });
  const large = { ...options, operations: 1_000_000 };
  const text = patchOf([{ op: 'add', path: '/s', value: 'x'.repeat(8_000_000) }]);
  await expect(workers.run(text, large)).rejects.toThrow('raise clientLimits.documentMemoryBytesMax');
  await expect(workers.run(patchOf([add]), large)).resolves.toMatchObject({ operations: 2 });
});
