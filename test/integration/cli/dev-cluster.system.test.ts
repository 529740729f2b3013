import { closeSync, fstatSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { freeBasePort } from '../../lib/ports.ts';
import { DevProcess, entry, isAlive } from './dev-process.ts';

const basePort = await freeBasePort();
const running: DevProcess[] = [];

async function startCluster(): Promise<DevProcess> {
  const dev = new DevProcess(basePort);
  running.push(dev);
  await dev.ready();
  return dev;
}

afterEach(async () => {
  for (const dev of running.splice(0)) await dev.stop();
});

const patience = { timeout: 20_000, interval: 50 };

/** The timeout is long because each command starts a process, which is slow on a busy machine. */
describe('skerry dev with real nodes', { timeout: 180_000 }, () => {
  test('prints one line when ready, serves commands, and stops every node on SIGTERM', async () => {
    const dev = await startCluster();
    expect(dev.out.trimEnd().split('\n')).toHaveLength(1);
    expect(JSON.parse(dev.out)).toMatchObject({
      ready: true,
      regions: [{ name: 'region-1', nodes: [{ client: `ws://127.0.0.1:${basePort + 110}` }, {}, {}] }],
    });

    expect(await dev.skerry('kv', 'get', 'a')).toEqual({ code: 2, out: '', err: 'not found\n' });
    expect(await dev.skerry('kv', 'swap', 'a', 'one', '--absent')).toMatchObject({ code: 0 });
    expect(await dev.skerry('kv', 'swap', 'a', 'two', 'none')).toMatchObject({ code: 2 });
    expect(await dev.skerry('kv', 'get', 'a')).toEqual({ code: 0, out: 'one\n', err: '' });
    expect(await dev.skerry('kv', 'del', 'a')).toEqual({ code: 0, out: 'deleted\n', err: '' });
    expect(await dev.skerry('kv', 'del', 'a')).toEqual({ code: 0, out: 'there was no such key\n', err: '' });
    // The nested command finds the lock held. The lock is free again afterwards.
    const inside = ['lock', 'l', '--no-wait', '--', process.execPath, entry, 'lock', 'l', '--no-wait'];
    expect(await dev.skerry(...inside, '--', 'true')).toEqual({
      code: 2,
      out: '',
      err: expect.stringMatching(/^refused: \S+ \(pid \d+\) holds the lock l\n$/) as string,
    });
    expect(await dev.skerry('lock', 'l', '--no-wait', '--', 'true')).toMatchObject({ code: 0 });
    expect(await dev.skerry('status')).toMatchObject({ code: 0, out: expect.stringMatching(/leader/) as string });

    const pids = dev.pids();
    expect(pids).toHaveLength(3);
    dev.process.kill('SIGTERM');
    expect(await dev.ended).toBe(0);
    expect(pids.filter(isAlive)).toEqual([]);
    expect(dev.err).toBe('');
  });

  test(
    'accepts quorum-less writes without a majority, and promotes them when the majority returns',
    { tags: 'slow' },
    async () => {
      const dev = await startCluster();
      await dev.skerry('kv', 'set', 'a', 'before');
      expect(await dev.skerry('chaos', 'kill', 'region-1-2', 'region-1-3')).toEqual({
        code: 0,
        out: 'killed region-1-2\nkilled region-1-3\n',
        err: '',
      });
      expect(await dev.skerry('kv', 'get', 'a', '--local')).toMatchObject({ code: 0, out: 'before\n' });
      const write = await dev.skerry('kv', 'set', 'a', 'alone', '--local');
      const receipt = /receipt (\S+)/.exec(write.out)?.[1] ?? '';
      expect(await dev.skerry('kv', 'set', 'b', 'never', '--no-wait')).toEqual({
        code: 3,
        out: '',
        err: 'timeout, not applied: the write had no effect and is safe to retry\n',
      });
      expect(await dev.skerry('receipt', 'wait', receipt, '--no-wait')).toMatchObject({ code: 3 });

      // The command returns only when the nodes are back, so each of them responds immediately.
      expect(await dev.skerry('chaos', 'restart', 'region-1-2', 'region-1-3')).toMatchObject({ code: 0 });
      expect(await dev.skerry('kv', 'get', 'b', '--no-wait')).toMatchObject({ code: 2 });
      expect(await dev.skerry('receipt', 'wait', receipt)).toMatchObject({
        code: 0,
        out: expect.stringMatching(/^promoted/) as string,
      });
      for (const { client } of dev.nodes()) {
        expect(await dev.skerry('kv', 'get', 'a', '--endpoint', client)).toMatchObject({ out: 'alone\n' });
        expect(await dev.skerry('kv', 'get', 'b', '--endpoint', client)).toMatchObject({ code: 2 });
      }
    },
  );

  test('cuts and heals connections, pauses and resumes nodes', { tags: 'slow' }, async () => {
    const dev = await startCluster();
    await dev.skerry('chaos', 'pause', 'region-1-3');
    await dev.skerry('chaos', 'cut', 'region-1-1', 'region-1-2');
    expect(await dev.skerry('kv', 'set', 'a', 'x', '--no-wait')).toMatchObject({ code: 3 });
    expect(await dev.skerry('chaos', 'heal')).toMatchObject({ code: 0 });
    expect(await dev.skerry('kv', 'set', 'a', 'y')).toMatchObject({ code: 0 });
    await dev.skerry('chaos', 'resume', 'region-1-3');
    expect(await dev.skerry('kv', 'get', 'a')).toMatchObject({ out: 'y\n' });
    expect(await dev.skerry('chaos', 'cut', 'region-1-1', 'region-9-9')).toMatchObject({
      code: 2,
      err: 'skerry: unknown node region-9-9\n',
    });
  });

  test(
    'a node with corrupt data refuses to start, logs the file and the remedy, and chaos rebuild repairs it',
    { tags: 'slow' },
    async () => {
      const dev = await startCluster();
      await dev.skerry('kv', 'set', 'a', 'kept');
      await dev.skerry('chaos', 'kill', 'region-1-2');
      spoil(join(dev.folder, 'region-1-2', 'data.mdb'));
      expect(await dev.skerry('chaos', 'restart', 'region-1-2')).toEqual({
        code: 1,
        out: '',
        err: `skerry: region-1-2 exited unexpectedly; its log is ${join(dev.folder, 'region-1-2.log')}\n`,
      });
      await vi.waitFor(() => expect(dev.nodes()[1]).toMatchObject({ state: 'crashed', pid: null }), patience);
      expect(dev.err).toContain('region-1-2 exited with code 65; its log is');
      const log = logOf(dev, 'region-1-2');
      expect(log).toMatch(/region-1-2 cannot start: its data in \S+ is corrupt \(.*data\.mdb.*\)/);
      expect(log).toMatch(/To rebuild the node from its peers, run:\n {2}skerry server --rebuild .*--node region-1-2/);

      expect(await dev.skerry('chaos', 'rebuild', 'region-1-2')).toMatchObject({
        code: 0,
        out: 'rebuilt region-1-2\n',
      });
      await vi.waitFor(() => expect(logOf(dev, 'region-1-2')).toMatch(/^rebuilt: applied \d+ entries$/m), patience);
      expect(await dev.skerry('kv', 'get', 'a', '--local', '--endpoint', dev.nodes()[1]?.client ?? '')).toMatchObject({
        out: 'kept\n',
      });
      expect(readdirSync(dev.folder).some((name) => name.startsWith('region-1-2.corrupt-'))).toBe(true);
      // The rebuilt node must be a voter again, because the next write needs it for a majority.
      await dev.skerry('chaos', 'kill', 'region-1-3');
      expect(await dev.skerry('kv', 'set', 'a', 'after', '--timeout', '10000')).toMatchObject({ code: 0 });
    },
  );

  test('no node outlives a supervisor that was killed', async () => {
    const dev = await startCluster();
    const pids = dev.pids();
    dev.process.kill('SIGKILL');
    await dev.ended;
    await vi.waitFor(() => expect(pids.filter(isAlive)).toEqual([]), patience);
  });
});

function logOf(dev: DevProcess, node: string): string {
  return readFileSync(join(dev.folder, `${node}.log`), 'utf8');
}

/** Overwrites the body of every page except LMDB's two meta pages, and keeps the page headers. */
function spoil(path: string): void {
  const file = openSync(path, 'r+');
  const { size } = fstatSync(file);
  const page = 4_096;
  const header = 16;
  for (let at = 2 * page; at < size; at += page)
    writeSync(file, Buffer.alloc(page - header, 0xa5), 0, page - header, at + header);
  closeSync(file);
}
