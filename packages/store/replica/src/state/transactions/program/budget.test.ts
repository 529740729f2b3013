import { programLimits, type ProgramStep } from '@skerry/api';
import { expect, it } from 'vitest';
import { put } from '../../../testing/programs.ts';
import { StateBench } from '../../../testing/state-bench.ts';
import { commandBytes } from '../../command.ts';
import { readProgram } from './commands.ts';
import type { CommandResult } from '../../result.ts';

const all = { key: '', end: '' };

function run(bench: StateBench, ...steps: ProgramStep[]): CommandResult | undefined {
  return bench.apply([{ kind: 'program', id: bench.nextId(), steps }])[0];
}

function filled(count: number, keyOf: (at: number) => string, value = ''): StateBench {
  const bench = StateBench.withHistory();
  run(bench, ...Array.from({ length: count }, (_, at) => put(keyOf(at), value)));
  return bench;
}

function expectTooLarge(bench: StateBench, steps: readonly ProgramStep[], problem: string): void {
  const { revision } = bench.state.header.history;
  expect(run(bench, put('first', ''), ...steps)).toEqual({
    kind: 'rejected',
    code: 'TXN_TOO_LARGE',
    detail: expect.stringContaining(problem) as string,
  });
  expect([bench.state.header.history.revision, bench.state.read('first')]).toEqual([revision, null]);
}

it('a transaction program deletes 10,000 keys in one revision, and none if there are more', () => {
  const bench = filled(programLimits.deletedKeysMax, (at) => `k${at}`);
  expectTooLarge(bench, [{ kind: 'delete', interval: all }], 'more than 10000 keys');
  expect(run(bench, { kind: 'delete', interval: all })).toMatchObject({ revision: 3, results: [{ count: 10_000 }] });
});

it('a transaction program deletes no keys if their names exceed 1 MiB in total', () => {
  const bench = filled(1_100, (at) => String(at).padEnd(1_000, '.'));
  expectTooLarge(bench, [{ kind: 'delete', interval: all }], 'the names of the deleted keys');
});

it('the keys that a transaction program scans for conditions and for reads count toward the same limit', () => {
  const bench = filled(1_000, (at) => `k${at}`);
  const condition = { interval: all, relation: '>', operand: { kind: 'modRevision', number: 0 } } as const;
  const steps: ProgramStep[] = [
    { kind: 'read', read: { ...all, countOnly: true } },
    { kind: 'assert', condition },
    { kind: 'branch', conditions: [condition], then: [], otherwise: [] },
  ];
  const times = Math.ceil(programLimits.scannedKeysMax / 3_000);
  expectTooLarge(bench, Array.from({ length: times }, () => steps).flat(), 'reads more than');
});

it('a read at a past revision counts keys that were created later toward the scan limit', () => {
  const bench = filled(200, (at) => `k${at}`);
  const read = { kind: 'read', read: { ...all, revision: 1 } } as const;
  expect(run(bench, read)).toMatchObject({ results: [{ count: 0 }] });
  expectTooLarge(bench, Array<ProgramStep>(100).fill(read), 'reads more than');
});

it("a program's result has a lower size limit if replicas must store it than if it is only read", () => {
  const bench = filled(1, () => 'large', 'x'.repeat(500_000));
  const reads = (count: number): ProgramStep[] =>
    Array<ProgramStep>(count).fill({ kind: 'read', read: { key: 'large' } });
  expectTooLarge(bench, reads(34), 'more than 16777216 bytes');
  expect(readProgram(bench.state, reads(34)).kind).toBe('program');
  expect(readProgram(bench.state, reads(135))).toMatchObject({ code: 'TXN_TOO_LARGE' });
});

it('a single put takes one byte more in the log than a native set, and no more records or bytes in the state', () => {
  const value = new Uint8Array(256);
  const [native, program] = (['set', 'program'] as const).map((kind) => {
    const bench = StateBench.withHistory();
    const commands = Array.from({ length: 100 }, (_, at) => {
      const [id, key] = [{ ...bench.nextId(), answeredBelow: 1 }, `key${at}`];
      return kind === 'set'
        ? { kind, id, key, value, lease: null }
        : { kind, id, steps: [{ kind: 'put', key, value } as const] };
    });
    bench.apply(commands);
    return { logBytes: commands.reduce((sum, command) => sum + commandBytes(command).length, 0), ...bench.reopen() };
  });
  expect(program).toMatchObject({ logBytes: (native?.logBytes ?? 0) + 100, records: native?.records });
  expect(program?.bytes).toBeLessThanOrEqual(native?.bytes ?? 0);
});
