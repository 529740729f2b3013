import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { until } from '../../support/harness/until.ts';
import { fillAndFree } from './full-region.ts';
import { mountTmpfs } from './processes.ts';

test(
  'a region that was filled over NATS recovers, although it restarts while it is full',
  { timeout: 180_000 },
  (context) => {
    // The link between the regions needs a NATS server.
    if (!hasNatsServer) context.skip('nats-server is not installed');
    return fillAndFree(context, { link: 'nats', restarts: true });
  },
);

test.for([
  { history: false, options: {} },
  { history: true, options: {} },
  { history: true, options: { consistent: false } },
  { history: false, options: { regions: 'global' } },
] as const)(
  'deletes continue and writes resume, although a burst of large values follows scattered deletes: %j',
  { timeout: 180_000 },
  async ({ options, ...settings }, { skip }) => {
    const disk = mountTmpfs(88 * 1_024 * 1_024) ?? skip('this user may not mount a file system');
    onTestFinished(() => disk.unmount());
    const env = (): Record<string, string> => ({ SKERRY_DATA_FOLDER: join(disk.folder, 'node') });
    const cluster = cleanedUp(await Cluster.start({ sizes: [1], ofRegion: () => ({ env, settings }) }));
    const db = await cluster.region(0).client();
    onTestFinished(() => db.close());
    // A full region cannot decide the global writes that it has already logged, so those time out.
    const isGlobal = 'regions' in options;
    const connect = () => cluster.region(0).client(undefined, isGlobal ? { timeoutMs: 3_000 } : {});
    // Each writer has its own client, so that no client's window limits a burst.
    const writers = await Promise.all(Array.from({ length: 48 }, connect));
    onTestFinished(async () => void (await Promise.all(writers.map((writer) => writer.close()))));
    const isStored = (key: string, bytes: number, writer = db): Promise<boolean> =>
      writer.set(key, randomBytes(bytes), key === 'probe' ? {} : options).then(
        () => true,
        (error: unknown) => {
          const codes = isGlobal ? /^(STORAGE_FULL|TIMEOUT)$/ : /^STORAGE_FULL$/;
          expect(error).toMatchObject({ code: expect.stringMatching(codes) });
          return false;
        },
      );
    const fill = async (prefix: string, bytes: number): Promise<string[]> => {
      const keys: string[] = [];
      let [count, storedMs] = [0, performance.now()];
      const write = async (writer: typeof db): Promise<boolean> => {
        for (let key; await isStored((key = `${prefix}/${count++}`), bytes, writer); storedMs = performance.now())
          keys.push(key);
        // A full node first gives up its logs, and then has space again.
        return performance.now() - storedMs > 5_000;
      };
      await Promise.all(writers.map((writer) => until('the disk to stay full', () => write(writer), 90_000)));
      return keys;
    };
    const remove = async (keys: readonly string[]): Promise<void> => {
      for (let at = 0; at < keys.length; at += 8)
        await Promise.all(keys.slice(at, at + 8).map((key) => db.delete(key)));
    };

    const small = await fill('small', 7_000);
    const kept = small.filter((_, at) => at % 2 === 1);
    // This follows the runbook SkerryDiskFull. If the free pages stay too scattered, its last step deletes more keys.
    const free = async (keys: readonly string[]): Promise<void> => {
      await remove(keys);
      await db.setHistory(false);
      const lastStepMs = performance.now() + 10_000;
      const resumes = (): Promise<boolean> => isStored('probe', 1);
      await until('the last step', async () => performance.now() > lastStepMs || (await resumes()), 30_000);
      if (!(await resumes())) await remove(kept.splice(-Math.floor(kept.length / 4)));
      await until('writes to resume', resumes, 30_000);
    };
    await free(small.filter((_, at) => at % 2 === 0));
    await free(await fill('large', 450_000));
    expect(cluster.nodes[0]?.log).not.toContain('its reserve is used up');
  },
);
