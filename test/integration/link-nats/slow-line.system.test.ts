import { partitionId } from '@skerry/base';
import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { Line } from '../../support/line.ts';
import { freePorts } from '../../support/ports.ts';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { closeParties, Party, range, until } from './party.ts';

afterEach(async () => {
  await closeParties();
  await removeServers();
});

const logCount = 4;
const bytes = Uint8Array.from({ length: 500_000 }, (_, i) => i % 251);

// Skipped without nats-server.
describe.skipIf(!hasNatsServer)('I29: over a line that breaks', () => {
  test('large entries of several logs are published and read once, although they are offered again', async () => {
    const server = await NatsServer.start({ config: 'single.conf' });
    const quality = { mbitPerSecond: 40, roundTripMs: 10 };
    const [port] = await freePorts(1);
    let line = await Line.to(server.url, quality, port);
    onTestFinished(() => line.close());
    const passed = { there: 0, back: 0 };
    const breakAfter = async (direction: 'there' | 'back'): Promise<void> => {
      await until('half has passed', () => line.passed[direction] > (logCount * bytes.length) / 2);
      await line.close();
      passed.there += line.passed.there;
      passed.back += line.passed.back;
      line = await Line.to(server.url, quality, port);
    };
    // A small window keeps the bytes that are lost with the connection independent of the machine's load.
    const limits = { publishWindowMax: 8, readWindowBytesMax: 128 * 1024 };
    const one = new Party('region-1', { servers: [line.url], limits });
    const { region, origin } = one;
    const partitions = range(0, logCount - 1).map(partitionId);
    for (const partition of [...partitions, ...partitions])
      one.link.log.publish({ partition, region, origin, first: 1, last: 1, bytes });
    await breakAfter('there');
    await until('all is published', () => one.metric('log_queue_bytes') === 0);
    await one.close();

    const two = new Party('region-2', { servers: [line.url], limits });
    for (const partition of partitions) two.link.log.subscribe(partition, { region, origin }, 1);
    await breakAfter('back');
    await until('all is read', () => two.batches.length === logCount);
    expect(two.batches.every((batch) => Buffer.compare(batch.bytes, bytes) === 0)).toBe(true);
    expect((passed.there + line.passed.there) / (logCount * bytes.length)).toBeLessThan(1.25);
    expect((passed.back + line.passed.back) / (logCount * bytes.length)).toBeLessThan(1.25);
  });
});
