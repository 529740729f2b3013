import { expect } from 'vitest';
import { compatTest } from '../lib/scenario.ts';
import { startConsul } from '../lib/servers.ts';
import { datacenter, generateCalls, nodeName } from './calls.ts';
import { differences, indexViolations, record } from './transcript.ts';

const seed = Number(process.env['CONSUL_SEED'] ?? 1);
const callCount = Number(process.env['CONSUL_CALLS'] ?? 20_000);

const row = {
  client: 'Consul differential test',
  scenario: `finds no difference in ${callCount.toLocaleString('en-US')} calls`,
  needs: ['consul'],
  timeoutMs: 600_000,
};

compatTest(row, 'both', async (sandbox) => {
  const [consul, skerry] = await Promise.all([
    sandbox.own(startConsul({ datacenter, node: nodeName })),
    sandbox.skerry({ sizes: [1], protocols: ['consul'] }),
  ]);
  const calls = generateCalls(seed, callCount);
  const run = ([endpoint]: readonly string[]): ReturnType<typeof record> =>
    record(Number(endpoint?.split(':')[1]), calls);
  const [expected, actual] = await Promise.all([run(consul.endpoints), run(skerry.endpoints('consul'))]);
  const found = [...differences(expected, actual), ...indexViolations(actual)].slice(0, 8);
  expect(found.length, `CONSUL_SEED=${seed}\n${found.join('\n\n')}\n`).toBe(0);
  sandbox.report(`seed ${seed}`);
});
