import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { expectVerdict, verdictsIn } from './testing/recorded-histories.ts';

const directory = new URL('../../../../../shared/histories/', import.meta.url);
const verdicts = existsSync(directory) ? verdictsIn(directory) : [];

describe.skipIf(verdicts.length === 0)('all recorded etcd histories (skipped without ../shared/histories)', () => {
  it.each(verdicts)('%s is %s', (file, verdict) => expectVerdict(new URL(file, directory), verdict));

  it('are checked and their violations shrunk in less than 10 s in total', () => {
    const startMs = performance.now();
    for (const [file, verdict] of verdicts) expectVerdict(new URL(file, directory), verdict);
    expect(performance.now() - startMs).toBeLessThan(10_000);
  });
});
