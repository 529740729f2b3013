import { connect, type Client, type ConnectOptions } from '@skerry/client';
import { lock, mirror } from '@skerry/recipes';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';
import { runOn } from './dev-commands.ts';

const eventually = { timeout: 30_000 };
const accessToken = 'the-token-to-begin-with';
let dev: DevProcess;

beforeAll(async () => {
  dev = new DevProcess(await freeBasePort(), ['--nodes', '1,1,1'], { SKERRY_BOOTSTRAP_TOKEN: accessToken });
  dev.commandEnv = { SKERRY_ACCESS_TOKEN: accessToken };
  await dev.ready();
}, 120_000);
afterAll(() => dev.stop());

function urlOf(region: number): string {
  return `ws://${new URL(dev.nodes()[region - 1]?.client ?? '').host}`;
}

async function connectTo(region: number, options: Partial<ConnectOptions> = {}): Promise<Client> {
  const db = await connect({ endpoints: [urlOf(region)], accessToken, ...options });
  onTestFinished(() => db.close());
  return db;
}

test('skerry lock is refused while a client in another region holds the lock, and needs --home only with --scope region', async () => {
  const hold = await lock(await connectTo(1), 'job', { holder: 'web-1' });
  const skerry = (...words: string[]): ReturnType<DevProcess['skerry']> =>
    dev.skerry('lock', 'job', '--endpoint', urlOf(2), ...words, '--', 'printenv', 'SKERRY_LOCK_TOKEN');
  expect(await skerry('--no-wait')).toEqual({
    code: 2,
    out: '',
    err: 'refused: web-1 holds the lock job\n',
  });
  expect(await hold.release()).toBe(true);
  const next = await skerry('--global');
  expect(next.code).toBe(0);
  expect(next.out.trim() > hold.token).toBe(true);
  expect(await skerry('--ttl', '1m')).toMatchObject({ code: 0, err: '' });
  expect(await skerry('--home', 'region-9')).toEqual({
    code: 2,
    out: '',
    err: expect.stringContaining('no region named region-9 is known') as string,
  });
  expect(await skerry('--scope', 'region')).toMatchObject({
    code: 2,
    out: '',
    err: expect.stringContaining('--home region-2') as string,
  });
  expect(await skerry('--scope', 'region', '--home', 'region-2')).toMatchObject({ code: 0, err: '' });
});

test('a token that is limited to the prefix of a lock can take that global lock and no other', async () => {
  await runOn(dev, 'access', 'role', 'set', 'nightly', '--allow', 'read,write,watch:skerry/lock/nightly');
  const limited = (await runOn(dev, 'access', 'token', 'create', 'nightly', '--role', 'nightly')).out.trim();
  for (const region of [1, 2, 3])
    await vi.waitFor(
      async () => (await connectTo(region, { accessToken: limited })).get('skerry/lock/nightly'),
      eventually,
    );
  const db = await connectTo(1, { accessToken: limited });
  expect(await (await lock(db, 'nightly', { scope: 'global' })).release()).toBe(true);
  await expect(lock(db, 'other', { scope: 'global' })).rejects.toMatchObject({ code: 'FORBIDDEN' });
});

// This test kills a region, so it comes last.
test('a mirror keeps its keys when its token loses its rights, and when it fails over to a region that lags', async () => {
  const allow = (rule: string): Promise<unknown> => runOn(dev, 'access', 'role', 'set', 'gateway', '--allow', rule);
  await allow('watch:apikey/');
  const limited = (await runOn(dev, 'access', 'token', 'create', 'gateway', '--role', 'gateway')).out.trim();
  const [operator, far] = [await connectTo(1), await connectTo(2)];
  for (const key of ['apikey/1', 'apikey/2']) await operator.set(key, '"basic"', { regions: 'all' });
  const db = await vi.waitFor(() => connectTo(1, { accessToken: limited }), eventually);
  await expect(mirror(db, 'api')).rejects.toMatchObject({ code: 'FORBIDDEN' });
  const problems: string[] = [];
  const keys = await mirror(db, 'apikey/', { parse: JSON.parse, onProblem: ({ kind }) => problems.push(kind) });
  await allow('watch:apikey/1');
  await vi.waitFor(() => expect(problems).toContain('unavailable'), eventually);
  expect(keys.size).toBe(2);
  await allow('watch:apikey/');
  await operator.set('apikey/1', '"gold"', { regions: 'all' });

  for (const other of ['region-2', 'region-3']) await runOn(dev, 'chaos', 'cut', 'region-1', other);
  await operator.delete('apikey/2');
  await vi.waitFor(() => expect([...keys]).toEqual([['apikey/1', 'gold']]), eventually);
  await runOn(dev, 'chaos', 'kill', 'region-1-1');
  await far.set('apikey/3', '"new"');
  await vi.waitFor(() => expect(keys.get('apikey/3')).toBe('new'), eventually);
  expect([...keys.keys()]).toEqual(['apikey/1', 'apikey/3']);
  await keys.close();
});
