import { expect, onTestFinished, test } from 'vitest';
import { TestRegion } from '../testing/region.ts';
import { TestClient } from '../testing/test-client.ts';
import { until } from '../testing/until.ts';

async function stop(region: TestRegion): Promise<void> {
  await region.stop();
  expect(region.fatals).toEqual([]);
}

test(
  'a watch delivers a state far above the limit of unread bytes, over WebSocket and HTTP',
  { timeout: 30_000 },
  async () => {
    const region = await TestRegion.start(['a'], {
      partitions: 2,
      clientLimits: { unreadBytesPause: 500_000, unreadBytesMax: 1_000_000 },
    });
    onTestFinished(() => stop(region));
    await region.untilReady('a');
    const [node] = region.running();
    const value = 'x'.repeat(250_000);
    const keys = Array.from({ length: 40 }, (_, i) => `w/${i}`);
    for (const key of keys) await region.set(node?.name ?? '', key, value);
    const clientUrl = node?.server?.clientUrl ?? '';

    const client = await TestClient.greeted(clientUrl);
    client.request(1, { kind: 'watch', key: 'w/', prefix: true, cursor: '' });
    const batches = () => client.of('answer').flatMap(({ answer }) => (answer.kind === 'watch' ? [answer] : []));
    await until('the whole state', () => batches().some(({ reset }) => reset === 'last'));
    expect(new Set(batches().flatMap(({ events }) => events.map(({ key }) => key)))).toEqual(new Set(keys));
    expect(client.closed).toBeNull();
    client.socket.terminate();

    const response = await fetch(`${clientUrl.replace('ws:', 'http:')}/v1/watch?prefix=w%2F&cursor=`);
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    let text = '';
    while (!text.includes('"reset":"last"')) {
      const chunk = await reader?.read();
      if (chunk?.value === undefined) throw new Error('the stream ended early');
      text += chunk.value;
    }
    expect(new Set([...text.matchAll(/"key":"([^"]+)"/g)].map(([, key]) => key))).toEqual(new Set(keys));
    await reader?.cancel();
  },
);

test(
  "a restarted node becomes ready with its cached access rules while another partition's only replica is down",
  { timeout: 60_000 },
  async () => {
    const all = ['a', 'b', 'c', 'd'];
    const region = await TestRegion.start(all, {
      partitions: 8,
      replication: 1,
      bootstrapToken: 'only-for-the-first-token',
    });
    onTestFinished(() => stop(region));
    const others = (): readonly string[] =>
      (region.node('a').server?.status().partitions ?? []).flatMap(({ role, voters }) =>
        role === 'elsewhere' && voters.length === 1 ? voters : [],
      );
    await until('partitions that one other node has', () => others().length > 0, 30_000);
    const [away = ''] = others();
    const back = all.find((name) => name !== 'a' && name !== away) ?? '';
    await region.kill(away);
    await region.kill(back);
    await region.startNode(back, { bootstrap: all });
    const { adminUrl } = region.node(back).server ?? {};
    await until('it serves', async () => (await fetch(`${adminUrl}/readyz?mode=local`)).status === 200, 8_000);
  },
);
