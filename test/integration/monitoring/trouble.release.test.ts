import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { killedAtEnd } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';

const patiently = { timeout: 60_000, interval: 1_000 };

test('a killed agent and a hotfix on which the command exits show in the status and the metrics, but a stopped agent does not', async () => {
  const directory = createTestDirectory('trouble');
  onTestFinished(() => removeTestDirectory(directory));
  const region = await startRegion(['a']);
  const endpoint = endpointOf(region, 'a');
  const run = async (...args: string[]): Promise<string> => (await skerry(endpoint, args)).out;
  const metrics = async (): Promise<string[]> => {
    const text = await (await fetch(`http://127.0.0.1:${String(region.nodes[0]?.ports[2])}/metrics`)).text();
    return text.match(/^skerry_instances_(vanished|start_failed|crash_looping)\{prefix="[^"]*"/gm) ?? [];
  };
  const agent = (prefix: string, name: string, ...rest: string[]) => {
    const args = ['--prefix', prefix, '--dir', join(directory, name), '--instance', name, ...rest];
    return killedAtEnd(startAgent(args, { env: { SKERRY_ENDPOINTS: endpoint }, isAttached: true }));
  };
  await run('kv', 'set', 'web/page', 'hello');
  await run('kv', 'set', 'api/app.env', 'MODE=good');
  const [killed, stopped] = [agent('web/', 'web-1'), agent('web/', 'web-2'), agent('web/', 'web-4')];
  const command = ['sh', '-c', 'test "$MODE" = good && exec sleep 600'];
  const service = agent('api/', 'api-1', '--env-from', 'app.env', '--min-healthy', '1s', '--', ...command);
  await expect.poll(() => run('rollout', 'status', 'web/'), patiently).toMatch(/healthy +3 /);
  await expect.poll(() => run('rollout', 'status', 'api/'), patiently).toMatch(/healthy +1 /);

  await killed.kill();
  stopped.signal('SIGTERM');
  await run('kv', 'set', 'api/app.env', 'MODE=bad', '-m', 'hotfix');
  await expect.poll(() => run('status'), patiently).toMatch(/^Vanished instances: web\/: 1 .*: web-1 /m);
  expect(await run('status')).toMatch(/^Failed starts: api\/: .* on api-1: .*\nLatest change: api\/: .*: hotfix$/m);
  await expect
    .poll(metrics, patiently)
    .toEqual(['skerry_instances_start_failed{prefix="api/"', 'skerry_instances_vanished{prefix="web/"']);

  const files = join(directory, 'files');
  mkdirSync(files);
  writeFileSync(join(files, 'next'), 'new');
  const applied = await run('apply', files, '--prefix', 'web/', '--stages', '1', '--bake', '1ms', '--untested', 'warn');
  expect(applied).toContain('warning: 1 vanished instance may keep the old values');

  agent('web/', 'web-3');
  await run('kv', 'set', 'api/app.env', 'MODE=good');
  await expect.poll(metrics, patiently).toEqual([]);
  service.signal('SIGTERM');
  await service.ended;
});
