import { afterAll, beforeAll, expect, test } from 'vitest';
import { startCli } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { outputOf } from '../../support/harness/program.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { Line } from '../../support/line.ts';
import { freeBasePort } from '../../support/ports.ts';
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
  return outputOf(startCli(command.split(' '), options));
}

async function timeOf(checkout: Checkout, endpoint: string, command: string): Promise<number> {
  const startMs = performance.now();
  await run(checkout, endpoint, command);
  return Math.round(performance.now() - startMs);
}

/** Returns the milliseconds of a first plan, of a plan without changes and of a repeated apply, each at every endpoint. */
async function timesOf(targets: number, endpoints: readonly string[]) {
  const checkout = await generateCheckout(root, `of-${targets}`, { targets, filesPerTarget: 20 });
  const atEach = async (command: string): Promise<number[]> => {
    const times: number[] = [];
    for (const endpoint of endpoints) times.push(await timeOf(checkout, endpoint, command));
    return times;
  };
  const first = await atEach('plan');
  await run(checkout, direct, 'apply');
  return { first, unchanged: await atEach('plan --check'), again: await atEach('apply --parallel 1') };
}

test('planning 200 prefixes takes at most 15 times as long as planning 20, and a round-trip time of 80 ms adds at most 5 s', async ({
  annotate,
}) => {
  const [small, large] = [await timesOf(20, [direct]), await timesOf(200, [direct, line.url])];
  // Each file has more than 300 bytes, so the stored values did pass through the slow link, in two of the commands.
  expect(line.passed.back).toBeGreaterThan(2 * 200 * 20 * 300);
  const figures = JSON.stringify({ 20: small, 200: large });
  await annotate(figures);
  for (const name of ['first', 'unchanged', 'again'] as const) {
    const [[smallMs = Number.NaN], [directMs = Number.NaN, delayedMs = Number.NaN]] = [small[name], large[name]];
    expect(directMs, figures).toBeLessThanOrEqual(15 * smallMs);
    expect(delayedMs - directMs, figures).toBeLessThanOrEqual(5_000);
  }
});
