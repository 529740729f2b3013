import { SeededRandom } from '@skerry/base';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../../../test/support/ports.ts';
import { RequestFuzzer } from '../testing/request-fuzzer.ts';
import { TestRegion } from '../testing/region.ts';
import { TestClient } from '../testing/test-client.ts';
import { until } from '../testing/until.ts';

const names = ['a', 'b', 'c'];
/** `PROPERTY_SEED` sets the seed. Soak runs use new seeds, and more rounds. */
const seed = fc.readConfigureGlobal().seed ?? 1;
const rounds = process.env['PROPERTY_SEED'] === undefined ? 6 : 24;
const repeats = 4;
const patienceMs = 30_000;

/**
 * Sends every operation `repeats` times per round. Some requests never complete, so each round waits only until the
 * node has read them.
 */
async function sendNonsense(region: TestRegion, nonsense: RequestFuzzer): Promise<void> {
  const clients = await Promise.all(region.running().map(({ server }) => TestClient.greeted(server.clientUrl)));
  let requestId = 0;
  for (let round = 0; round < rounds; round++) {
    const client = clients[round % clients.length] as TestClient;
    for (let i = 0; i < repeats; i++) client.send(...nonsense.kinds.map((kind) => nonsense.request(++requestId, kind)));
    const last = ++requestId;
    client.request(last, { kind: 'get', key: 'marker', consistent: true });
    const isOver = (): boolean =>
      region.fatals.length > 0 || client.closed !== null || client.answers().some((one) => one.requestId === last);
    await until(`round ${round} is answered`, isOver, patienceMs);
    expect(region.fatals.map(({ message }) => message)).toEqual([]);
    expect(client.closed).toBeNull();
  }
  for (const client of clients) client.socket.terminate();
}

async function expectService(region: TestRegion, value: string): Promise<void> {
  for (const name of names) await region.untilReady(name);
  for (const name of names)
    for (const key of ['one', 'two', 'three', 'four']) {
      expect(await region.set(name, key, value + name)).toMatchObject({ status: 200 });
      expect(await region.get(name, key)).toBe(value + name);
    }
  expect(region.fatals.map(({ message }) => message)).toEqual([]);
}

for (const [layout, settings] of [
  ['every node has every partition', {}],
  ['partitions are placed', { replication: 2 }],
] as const)
  test(`a region still serves after fuzzed requests of every operation, and after a restart, if ${layout} (seed ${seed})`, async () => {
    const region = await TestRegion.start(names, { partitions: 2, ...settings });
    onTestFinished(() => region.stop());
    const [port = 0] = await freePorts(1);
    await expectService(region, 'before');
    await sendNonsense(region, new RequestFuzzer(new SeededRandom(seed), { region: 'region-1', members: names, port }));
    await expectService(region, 'after');
    for (const name of names) await region.kill(name);
    await Promise.all(names.map((name) => region.startNode(name, { bootstrap: names })));
    await expectService(region, 'restarted');
  });
