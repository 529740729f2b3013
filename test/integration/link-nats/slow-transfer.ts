import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import { Cluster, type ClusterOptions } from '../../support/harness/cluster.ts';
import { Line, type LineQuality } from '../../support/line.ts';
import { freePorts } from '../../support/ports.ts';
import { hasHandshakeFirst, NatsServer } from './nats-server.ts';

export interface SlowTransfer extends Pick<ClusterOptions, 'ofRegion'> {
  /** The slow line connects this region to NATS, or the two regions' own NATS servers. */
  readonly place: 'sender' | 'receiver' | 'leaf';
  readonly quality: LineQuality;
  readonly partitionCount: number;
  readonly valueCount: number;
  readonly valueBytes: number;
  /** Runs from the first write on, and must stop when the signal is aborted. */
  readonly disturb?: (line: Line, signal: AbortSignal) => Promise<void>;
}

export interface TransferFigures {
  readonly seconds: number;
  /** The bytes on the line in both directions, divided by the size of the values. */
  readonly wireFactor: number;
  /** The number of samples in which a region showed the other as anything but up. */
  readonly downCount: number;
  readonly reconnectCount: number;
}

/** Writes values in one real region, and measures their way to another over NATS. */
export async function transferSlowly(options: SlowTransfer): Promise<TransferFigures> {
  const { partitionCount, valueCount, valueBytes, disturb } = options;
  const { line, urls } = await connectThrough(options);
  onTestFinished(() => line.close());
  const cluster = await Cluster.start({
    sizes: [1, 1],
    ofRegion: (name) => ({
      ...options.ofRegion?.(name),
      settings: { link: 'nats', natsServers: [urls[name === 'region-1' ? 0 : 1]], partitions: partitionCount },
    }),
  });
  onTestFinished(async () => {
    await cluster.stop();
    cluster.remove();
  });
  const db = await cluster.region(0).client();
  await db.set('first', 'v');
  await cluster.level();
  const passed = (): number => line.passed.there + line.passed.back;
  const [startMs, startBytes, connectionCount] = [performance.now(), passed(), line.connectionsMade];
  const end = new AbortController();
  const disturbing = disturb?.(line, end.signal).catch((error: unknown) => {
    if (!end.signal.aborted) throw error;
  });
  let [isWritten, downCount] = [false, 0];
  const writes = Array.from({ length: valueCount }, (_, i) =>
    db.set(`key-${i}`, randomBytes(valueBytes / 2).toString('hex')),
  );
  const writing = Promise.all(writes).finally(() => (isWritten = true));
  while (!isWritten || !(await cluster.isLevel())) {
    const statuses = await Promise.all(cluster.nodes.map((node) => node.status()));
    if (statuses.some((status) => status?.regions.some(({ state }) => state !== 'self' && state !== 'up'))) downCount++;
    // The states are sampled.
    await delay(500);
  }
  const seconds = (performance.now() - startMs) / 1_000;
  end.abort();
  await Promise.all([writing, disturbing]);
  line.heal();
  // Data that was sent twice may still be on its way, and no event marks its end.
  await delay(3_000);
  const wireFactor = (passed() - startBytes) / (valueCount * valueBytes);
  return { seconds, wireFactor, downCount, reconnectCount: line.connectionsMade - connectionCount };
}

/** Returns the line, and the NATS addresses of the sender and the receiver. */
async function connectThrough({ place, quality }: SlowTransfer): Promise<{ line: Line; urls: [string, string] }> {
  if (place !== 'leaf') {
    const { url } = await NatsServer.start({ config: 'single.conf' });
    const line = await Line.to(url, quality);
    return { line, urls: place === 'sender' ? [line.url, url] : [url, line.url] };
  }
  const start = (name: string, leafnodes: string): Promise<NatsServer> => {
    const base = 'server_name: $NATS_NAME, port: $NATS_PORT, host: 127.0.0.1';
    return NatsServer.start({
      name,
      config: `${base}\njetstream { store_dir: $NATS_STORE, domain: ${name} }\nleafnodes { ${leafnodes} }`,
    });
  };
  const [port] = await freePorts(1);
  // Leaf connections are compressed from the same release on that has `handshake_first`.
  const compression = hasHandshakeFirst ? ', compression: off' : '';
  const hub = await start('hub', `listen: "127.0.0.1:${port}", no_advertise: true${compression}`);
  const line = await Line.to(`nats://127.0.0.1:${port}`, quality);
  const leaf = await start('leaf', `remotes: [{ url: "${line.url}" }]`);
  return { line, urls: [hub.url, leaf.url] };
}
