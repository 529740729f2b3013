import { expect, test } from 'vitest';
import type { ClosedRun } from '../generator.ts';
import type { MeasuredSystem } from './measured-system.ts';
import { warmUp } from './warm-up.ts';

const run = { seed: 1 } as ClosedRun;

/** The system `go` does not run on Node, `lacking` has no such call, and `failing` fails in its second turn. */
function systemsNamed(...ids: string[]) {
  const turns: string[] = [];
  const seeds: Record<string, number[]> = {};
  const systems = ids.map((id) => {
    let count = 0;
    const measureNow = ({ measureMs, seed }: ClosedRun) => {
      (seeds[id] ??= []).push(seed);
      turns.push(`${id} ${measureMs}`);
      if (++count === 2 && id === 'failing') return Promise.reject(new Error('no call succeeded'));
      return Promise.resolve(id === 'lacking' ? null : [{ perSecond: count }]);
    };
    const system = { id, goGenerator: id === 'go' ? 'generator' : undefined };
    return { system, measureNow, quiet: () => Promise.resolve() } as unknown as MeasuredSystem;
  });
  return { systems, turns, seeds };
}

test('no system rests during the whole warm-up of another', async () => {
  const { systems, turns } = systemsNamed('a', 'go', 'b');
  const colds = await warmUp(systems, run, { ms: 2_500 });
  expect(turns).toEqual(['a 1000', 'go 1000', 'b 1000', 'a 1000', 'b 1000', 'a 500', 'b 500']);
  expect([...colds.values()].map(({ perSecond }) => perSecond)).toEqual([1, 1, 1]);
});

test('a system that fails or lacks the call is left out, and the others continue', async () => {
  const { systems, turns } = systemsNamed('lacking', 'failing', 'a');
  const failed: string[] = [];
  const colds = await warmUp(systems, run, { ms: 3_000, onFailure: (id) => failed.push(id) });
  expect(turns).toEqual(['lacking 1000', 'failing 1000', 'a 1000', 'failing 1000', 'a 1000', 'a 1000']);
  expect([...colds.keys()]).toEqual(['a']);
  expect(failed).toEqual(['failing']);
});

test('each turn has a new seed, which is the same for all systems', async () => {
  const { systems, seeds } = systemsNamed('a', 'b');
  await warmUp(systems, run, { ms: 3_000 });
  expect(new Set([run.seed, ...(seeds['a'] ?? [])]).size).toBe(4);
  expect(seeds['b']).toEqual(seeds['a']);
});
