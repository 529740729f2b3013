import { closeSync, fstatSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { skerryBin } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { isAlive } from '../../support/harness/spawn.ts';
import { freeBasePort } from '../../support/ports.ts';
import { runOn } from './dev-commands.ts';

const basePort = await freeBasePort();
let dev: DevProcess;

beforeAll(async () => {
  dev = new DevProcess(basePort);
  await dev.ready();
});

afterAll(() => dev.stop());

const patience = { timeout: 20_000, interval: 50 };

// The tests share one cluster.
describe('skerry dev with real nodes', () => {
  test('prints one line when ready, and serves commands', async () => {
    expect(dev.out.trimEnd().split('\n')).toHaveLength(1);
    expect(JSON.parse(dev.out)).toMatchObject({
      ready: true,
      regions: [{ name: 'region-1', nodes: [{ client: `ws://127.0.0.1:${basePort + 110}` }, {}, {}] }],
    });

    expect(await runOn(dev, 'kv', 'get', 'a')).toEqual({ code: 2, out: '', err: 'not found\n' });
    expect(await runOn(dev, 'kv', 'swap', 'a', 'one', '--absent')).toMatchObject({ code: 0 });
    expect(await runOn(dev, 'kv', 'swap', 'a', 'two', 'none')).toMatchObject({ code: 2 });
    expect(await runOn(dev, 'kv', 'get', 'a')).toEqual({ code: 0, out: 'one\n', err: '' });
    expect(await runOn(dev, 'kv', 'del', 'a')).toEqual({ code: 0, out: 'deleted\n', err: '' });
    expect(await runOn(dev, 'kv', 'del', 'a')).toEqual({ code: 0, out: 'there was no such key\n', err: '' });
    // The nested command finds the lock held. The lock is free again afterwards.
    const inside = ['lock', 'l', '--no-wait', '--', process.execPath, skerryBin, 'lock', 'l', '--no-wait'];
    expect(await dev.skerry(...inside, '--', 'true')).toEqual({
      code: 2,
      out: '',
      err: expect.stringMatching(/^refused: \S+ \(pid \d+\) holds the lock l\n$/) as string,
    });
    expect(await runOn(dev, 'lock', 'l', '--no-wait', '--', 'true')).toMatchObject({ code: 0 });
    expect(await runOn(dev, 'status')).toMatchObject({ code: 0, out: expect.stringMatching(/leader/) as string });
    expect(dev.err).toBe('');
  });

  test('cuts and heals connections, pauses and resumes nodes', async () => {
    await runOn(dev, 'chaos', 'pause', 'region-1-3');
    await runOn(dev, 'chaos', 'cut', 'region-1-1', 'region-1-2');
    expect(await runOn(dev, 'kv', 'set', 'a', 'x', '--no-wait')).toMatchObject({ code: 3 });
    expect(await runOn(dev, 'chaos', 'heal')).toMatchObject({ code: 0 });
    expect(await runOn(dev, 'kv', 'set', 'a', 'y')).toMatchObject({ code: 0 });
    await runOn(dev, 'chaos', 'resume', 'region-1-3');
    expect(await runOn(dev, 'kv', 'get', 'a')).toMatchObject({ out: 'y\n' });
    expect(await runOn(dev, 'chaos', 'cut', 'region-1-1', 'region-9-9')).toMatchObject({
      code: 2,
      err: 'skerry: unknown node region-9-9\n',
    });
  });

  test('a node with corrupt data refuses to start, logs the file and the remedy, and chaos rebuild repairs it', async () => {
    await runOn(dev, 'kv', 'set', 'a', 'kept');
    await runOn(dev, 'chaos', 'kill', 'region-1-2');
    spoil(join(dev.folder, 'region-1-2', 'data.mdb'));
    expect(await runOn(dev, 'chaos', 'restart', 'region-1-2')).toEqual({
      code: 1,
      out: '',
      err: `skerry: region-1-2 exited unexpectedly; its log is ${join(dev.folder, 'region-1-2.log')}\n`,
    });
    await vi.waitFor(() => expect(dev.nodes()[1]).toMatchObject({ state: 'crashed', pid: null }), patience);
    expect(dev.err).toContain('region-1-2 exited with code 65; its log is');
    const log = logOf('region-1-2');
    expect(log).toMatch(/region-1-2 cannot start: its data in \S+ is corrupt \(.*data\.mdb.*\)/);
    expect(log).toMatch(/To rebuild the node from its peers, run:\n {2}skerry server --rebuild .*--node region-1-2/);

    expect(await runOn(dev, 'chaos', 'rebuild', 'region-1-2')).toMatchObject({
      code: 0,
      out: 'rebuilt region-1-2\n',
    });
    await vi.waitFor(() => expect(logOf('region-1-2')).toMatch(/^rebuilt: applied \d+ entries$/m), patience);
    expect(await runOn(dev, 'kv', 'get', 'a', '--local', '--endpoint', dev.nodes()[1]?.client ?? '')).toMatchObject({
      out: 'kept\n',
    });
    expect(readdirSync(dev.folder).some((name) => name.startsWith('region-1-2.corrupt-'))).toBe(true);
    // The rebuilt node must be a voter again, because the next write needs it for a majority.
    await runOn(dev, 'chaos', 'kill', 'region-1-3');
    expect(await runOn(dev, 'kv', 'set', 'a', 'after', '--timeout', '10000')).toMatchObject({ code: 0 });
  });
});

test('no node outlives a supervisor that was killed', async () => {
  const killed = new DevProcess(await freeBasePort(), ['--regions', '1', '--nodes', '1']);
  onTestFinished(() => killed.stop());
  await killed.ready();
  const pids = killed.pids();
  expect(pids).toHaveLength(1);
  killed.process.kill('SIGKILL');
  await killed.ended;
  await vi.waitFor(() => expect(pids.filter(isAlive)).toEqual([]), patience);
});

function logOf(node: string): string {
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
