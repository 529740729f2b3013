import { afterAll, beforeAll, expect, test } from 'vitest';
import { outputOf, Program } from '../../compat/lib/programs.ts';
import { createTestDirectory, removeTestDirectory } from '../../lib/directories.mjs';
import { Line } from '../../lib/line.ts';
import { freeBasePort } from '../../lib/ports.ts';
import { DevProcess, entry } from '../cli/dev-process.ts';
import type { Checkout } from '../cli/repository-checkout.ts';
import { generateCheckout } from '../cli/repository-scale.ts';

const root = createTestDirectory('repository-scale');
let dev: DevProcess;
let direct: string;
let line: Line;

beforeAll(async () => {
  // With more nodes, the client would learn their addresses and bypass the slow link.
  dev = new DevProcess(await freeBasePort(), ['--regions', '1', '--nodes', '1']);
  await dev.ready();
  expect(await dev.skerry('upgrade', 'finalize')).toMatchObject({ code: 0 });
  direct = dev.nodes()[0]?.client ?? '';
  line = await Line.to(direct, { roundTripMs: 80 });
});
afterAll(async () => {
  await line.close();
  await dev.stop();
  removeTestDirectory(root);
});

function run(checkout: Checkout, endpoint: string, command: string): Promise<string> {
  const options = { cwd: checkout.directory, env: { SKERRY_ENDPOINTS: endpoint } };
  return outputOf(new Program([process.execPath, entry, ...command.split(' ')], options));
}

/** The faster of two runs, because other work on the machine only adds time. */
async function timeOf(checkout: Checkout, command: string): Promise<{ directMs: number; delayedMs: number }> {
  const times = { directMs: Infinity, delayedMs: Infinity };
  for (let round = 0; round < 2; round++)
    for (const [name, endpoint] of [
      ['directMs', direct],
      ['delayedMs', line.url],
    ] as const) {
      const startMs = performance.now();
      await run(checkout, endpoint, command);
      times[name] = Math.min(times[name], Math.round(performance.now() - startMs));
    }
  return times;
}

async function timesOf(targets: number) {
  const checkout = await generateCheckout(root, `of-${targets}`, { targets, filesPerTarget: 20 });
  const first = await timeOf(checkout, 'plan');
  await run(checkout, direct, 'apply');
  const sentBefore = line.passed.back;
  const unchanged = await timeOf(checkout, 'plan --check');
  // Each file has more than 300 bytes, so the stored values did pass through the slow link.
  expect(line.passed.back - sentBefore).toBeGreaterThan(2 * targets * 20 * 300);
  return { first, unchanged, again: await timeOf(checkout, 'apply --parallel 1') };
}

test('planning 200 prefixes takes at most 15 times as long as planning 20, and a round-trip time of 80 ms adds at most 5 s', async ({
  annotate,
}) => {
  const [small, large] = [await timesOf(20), await timesOf(200)];
  const figures = JSON.stringify({ 20: small, 200: large });
  await annotate(figures);
  for (const name of ['first', 'unchanged', 'again'] as const) {
    expect(large[name].directMs, figures).toBeLessThanOrEqual(15 * small[name].directMs);
    expect(large[name].delayedMs - large[name].directMs, figures).toBeLessThanOrEqual(5_000);
  }
});
