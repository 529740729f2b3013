import { expect, onTestFinished, test } from 'vitest';
import { ranges } from './ranges.ts';
import { describeConfig } from './config.ts';
import { TestClient } from '../testing/test-client.ts';
import { TestRegion } from '../testing/region.ts';

const names = ['a', 'b', 'c'];

/** Every setting in a group, at the value that `choose` returns for it. */
function groups(choose: (path: string, usual: number) => number): Record<string, object> {
  const values = describeConfig()
    .filter(({ parts }) => parts.length > 0)
    .map(({ field, parts }) => [
      field,
      Object.fromEntries(parts.map((part) => [part.name, choose(`${field}.${part.name}`, part.default)])),
    ]);
  return Object.fromEntries(values) as Record<string, object>;
}

const largest = groups((path, usual) => {
  // These set how long the test has to wait.
  if (/tick|redial|Retry|promotionGrace/i.test(path)) return usual;
  // Others must be a multiple of these.
  const divisor = /uncommittedBytesMax|linkLimits\.(frameBytesMax|pingMs)/.test(path) ? 4 : 1;
  return ranges[path]?.max ?? Math.floor(Number.MAX_SAFE_INTEGER / divisor);
});

const smallest = groups((path, usual) => {
  // Short timeouts fail on a busy machine, the test needs room for its requests, and a split takes time.
  if (/Ms|Ticks|splitAbove|keyBytesMax|valueBytesMax|clientLimits\.frameBytesMax|^limits\.requestsOpenMax/.test(path))
    return usual;
  return /peerLimits\.frameBytesMax|linkLimits\.unsentBytesMax/.test(path) ? 2 : 1;
});

test.each([
  ['largest', { ...largest, stopMsMax: Number.MAX_SAFE_INTEGER }],
  ['smallest', { ...smallest, journalFileBytes: 64 * 1_024 }],
])('a region with the %s valid limits serves, also after a node was down', async (_, settings) => {
  const region = await TestRegion.start(names, settings);
  onTestFinished(() => region.stop());
  for (const name of names) await region.untilReady(name);
  (await TestClient.greeted(region.node('a').server?.clientUrl ?? '')).socket.terminate();
  const leader = await region.untilLeader();
  const away = names.find((name) => name !== leader) ?? '';
  await region.kill(away);
  const value = 'v'.repeat(200_000);
  const key = 'k'.repeat(1_024);
  for (const query of ['', '', '', 'consistent=false'])
    expect(await region.set(leader, key, value, query)).toMatchObject({ status: expect.toBeOneOf([200, 202]) });
  await region.startNode(away, { bootstrap: names });
  await region.untilReady(away);
  expect(await region.get(away, key)).toBe(value);
  expect(region.fatals).toEqual([]);
});
