import { expect, onTestFinished, test, vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import type { FigureId, Findings } from '../figures.ts';
import type { QuickOptions } from './part.ts';
import { measureParts, type Part } from './quick.ts';

function partFinding(id: FigureId, changes: Partial<Part> = {}): Part {
  const measure: Part['measure'] = (_, { findings }) => {
    findings[id] = { value: 1 };
    return Promise.resolve();
  };
  return { name: id, figures: [id], seconds: 0, measure, ...changes };
}

async function findingsOf(parts: readonly Part[], deadlineMs: number): Promise<Findings> {
  const folder = createTestDirectory('bench-parts');
  onTestFinished(() => removeTestDirectory(folder));
  const options: Partial<QuickOptions> = { folder, say: () => {} };
  let last: Findings = {};
  for await (const { findings } of measureParts(parts, options as QuickOptions, deadlineMs)) last = findings;
  return last;
}

test('a benchmark part that fails keeps the figures that it has already measured, and later parts run', async () => {
  const measure: Part['measure'] = async (options, collected) => {
    await partFinding('heap').measure(options, collected);
    throw new Error('no leader\nlogs');
  };
  const parts = [partFinding('heap', { figures: ['heap', 'idle'], measure }), partFinding('restart')];
  expect(await findingsOf(parts, Infinity)).toEqual({
    heap: { value: 1 },
    idle: { value: null, note: 'no leader' },
    restart: { value: 1 },
  });
});

test('a benchmark part that would overrun the deadline is skipped, and a shorter part still runs', async () => {
  const parts = [partFinding('heap', { seconds: 7_200 }), partFinding('restart')];
  expect(await findingsOf(parts, performance.now() + 3_600_000)).toEqual({
    heap: { value: null, note: 'skipped for lack of time; run --part heap' },
    restart: { value: 1 },
  });
});

test('a benchmark part that hangs is abandoned at the deadline', async () => {
  const hanging = partFinding('heap', { measure: () => new Promise(() => {}) });
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const findings = findingsOf([hanging], performance.now() + 1_000);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await findings).toEqual({ heap: { value: null, note: 'stopped at the time limit' } });
});
