import { randomInt } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { main, usage } from './main.ts';
import { runSeed, type RunResult } from './run-seed.ts';

/** For every run of the tests; `npm run sim` runs more. The last ones failed once. */
const fixedSeeds = [
  ...Array.from({ length: 15 }, (_, i) => i + 1),
  78,
  80,
  204_417_838,
  247_144_020,
  307_808_813,
  852_110_237,
  1_939_662_046,
  1_713_014_059,
  1_713_014_289,
  1_370_977_696,
  1_794_782_569,
  1_794_782_914,
  1_794_783_163,
  1_794_784_019,
  85_400_608,
  85_401_054,
  1_290_146_681,
  515_373_370,
  515_373_319,
  886_515_279,
  886_515_015,
  361_943_849,
  361_943_992,
  437_866_923,
  1_746_763_068,
  1_746_763_327,
  2_068_427_509,
  1_886_908_189,
  81,
  702,
  361_943_290,
  1_399_100_061,
];
/** New ones each time; the name of a failing test says which. */
const freshSeeds = Array.from({ length: 3 }, () => randomInt(2 ** 31));

function expectWhole({ seed, violations, unknown }: RunResult): void {
  expect({ seed, violations, unknown }).toEqual({ seed, violations: [], unknown: [] });
}

describe('the simulated regions', () => {
  it.each([
    { seed: 1, regions: 1 },
    { seed: 8, regions: 3 },
  ])('give the same trace, byte for byte, when seed $seed is run twice', async ({ seed, regions }) => {
    const trace = async (): Promise<{ traceHash: string; lines: string[] }> => {
      const lines: string[] = [];
      const { traceHash, plan } = await runSeed(seed, { sink: (line) => lines.push(line) });
      expect(plan.others.length + 1).toBe(regions);
      return { traceHash, lines };
    };
    const first = await trace();
    expect(first.lines.length).toBeGreaterThan(1_000);
    expect(await trace()).toEqual(first);
    expect((await runSeed(5)).traceHash).not.toBe(first.traceHash);
  });

  it.each(fixedSeeds)(
    'keep their promises in the world of seed %i',
    async (seed) => {
      expectWhole(await runSeed(seed));
    },
    60_000,
  );

  it('end a node whose read fails, which nobody takes for "no such record" (seed 1003)', async () => {
    const result = await runSeed(1_003);
    expectWhole(result);
    expect(result.sometimes['read failed']).toBeGreaterThan(0);
  }, 60_000);

  it.each(freshSeeds)(
    'keep their promises in the fresh world of seed %i',
    async (seed) => {
      expectWhole(await runSeed(seed));
    },
    60_000,
  );
});

describe('the runner', () => {
  const run = async (argv: readonly string[]): Promise<{ readonly code: number; readonly lines: string[] }> => {
    const lines: string[] = [];
    let usedMs = 0;
    const code = await main(argv, {
      print: (line) => lines.push(line),
      note: (line) => lines.push(line),
      elapsedMs: () => 0,
      processorMs: () => (usedMs += 50),
      freshSeed: () => 77,
      commit: () => 'abc',
      readFile: () => 'no regression',
      writeFile: () => {},
    });
    return { code, lines };
  };

  it('says how it is used when it is asked, and runs nothing', async () => {
    expect(await run(['--help', '--seeds', '2'])).toEqual({ code: 0, lines: [usage] });
  });

  it('prints one object with -o json', async () => {
    const { code, lines } = await run(['--seeds', '2', '-o', 'json']);
    expect(code).toBe(0);
    expect(lines).toHaveLength(1);
    const summary = JSON.parse(lines[0] ?? '') as object;
    expect(summary).toMatchObject({ seeds: 2, violations: 0, unknown: 0 });
    expect(Object.keys(summary)).toEqual([
      'seeds',
      'violations',
      'unknown',
      'operations',
      'simulatedSeconds',
      'seconds',
      'sometimes',
      'processorSeconds',
      'seedsPerMinute',
      'medianSeedsPerMinute',
    ]);
    expect(summary).toMatchObject({ processorSeconds: 0.1, seedsPerMinute: 1_200, medianSeedsPerMinute: 1_200 });
  });

  it('refuses what it does not know', async () => {
    expect((await run(['--sed', '1'])).code).toBe(2);
    expect((await run(['--seed'])).code).toBe(2);
    expect((await run(['--time', '10'])).code).toBe(2);
    expect((await run(['--shrink'])).code).toBe(2);
  });
});
