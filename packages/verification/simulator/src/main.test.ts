import { describe, expect, it } from 'vitest';
import { main, usage } from './main.ts';

describe("the simulator's command line", () => {
  const run = async (argv: readonly string[]): Promise<{ readonly code: number; readonly lines: string[] }> => {
    const lines: string[] = [];
    let usedMs = 0;
    const code = await main(argv, {
      print: (line) => lines.push(line),
      note: (line) => lines.push(line),
      elapsedMs: () => 0,
      processorMs: () => (usedMs += 50),
      freshSeed: () => 5,
      commit: () => 'abc',
      readFile: () => 'no regression',
      writeFile: () => {},
    });
    return { code, lines };
  };

  it('prints its usage for --help, and runs nothing', async () => {
    expect(await run(['--help', '--seeds', '2'])).toEqual({ code: 0, lines: [usage] });
  });

  it('prints one object with -o json', async () => {
    const { code, lines } = await run(['--seeds', '1', '--lasting', '--keys', '-o', 'json']);
    expect(code).toBe(0);
    expect(lines).toHaveLength(1);
    const summary = JSON.parse(lines[0] ?? '') as object;
    expect(summary).toMatchObject({ seeds: 1, violations: 0, unknown: 0, options: { lasting: 1, keys: 1 } });
    expect(Object.keys(summary)).toEqual([
      'seeds',
      'violations',
      'unknown',
      'operations',
      'simulatedSeconds',
      'seconds',
      'sometimes',
      'options',
      'processorSeconds',
      'seedsPerMinute',
      'medianSeedsPerMinute',
    ]);
    expect(summary).toMatchObject({ processorSeconds: 0.05, seedsPerMinute: 1_200, medianSeedsPerMinute: 1_200 });
  });

  it('refuses a combination that cannot run, with the reason', async () => {
    expect(await run(['--placement', '--survivors'])).toEqual({
      code: 2,
      lines: [
        '--survivors cannot run with --placement: recovery from a sole survivor needs a node that holds every partition',
      ],
    });
  });

  it('exits with code 2 on an unknown flag or invalid arguments', async () => {
    expect((await run(['--sed', '1'])).code).toBe(2);
    expect((await run(['--seed'])).code).toBe(2);
    expect((await run(['--time', '10'])).code).toBe(2);
    expect((await run(['--shrink'])).code).toBe(2);
  });
});
