import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../test/support/directories.mjs';
import { A, B, versionOf } from './testing/agent-host.ts';
import { systemDisk } from './disk.ts';
import { digestOf } from './file-set.ts';
import { SpareCopy } from './spare-copy.ts';

function setUp() {
  const root = createTestDirectory('agent');
  onTestFinished(() => removeTestDirectory(root));
  return { path: join(root, 'spare-copy'), open: () => new SpareCopy(root, systemDisk) };
}

test("the agent's spare copy of the stored values stays small and current through a thousand changes", async () => {
  const { path, open } = setUp();
  const copy = open();
  const filesOf = (round: number) => versionOf({ [`only-${round % 2}`]: `${round}`.padEnd(1_000), same: '' }).values;
  for (let round = 0; round < 1_000; round++) await copy.update(filesOf(round));
  expect(statSync(path).size).toBeLessThan(70_000);
  expect(digestOf(open().read(digestOf(filesOf(999))) ?? new Map())).toBe(digestOf(filesOf(999)));
  expect(open().read(digestOf(filesOf(998)))).toBeNull();
});

test('reading a damaged spare copy of the stored values never throws, and the next update repairs the copy', async () => {
  const { path, open } = setUp();
  const [a, b] = [versionOf(A).values, versionOf(B).values];
  await open().update(a);
  const intact = readFileSync(path);
  const damage = fc.tuple(fc.nat(intact.length), fc.nat(20), fc.uint8Array({ maxLength: 6 }));
  const property = fc.asyncProperty(damage, async ([at, count, inserted]) => {
    writeFileSync(path, Buffer.concat([intact.subarray(0, at), inserted, intact.subarray(at + count)]));
    expect(open().read(digestOf(b))).toBeNull();
    await open().update(b);
    expect(open().read(digestOf(b))).not.toBeNull();
  });
  await fc.assert(property, { seed: 24, numRuns: 200 });
});
