import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { outputOf, type Program } from '../../support/harness/program.ts';
import { programPath } from '../lib/programs.ts';
import { onBothServers, type Sandbox } from '../lib/scenario.ts';

const client = { client: 'Consul CLI', needs: ['consul'] };

function consulAt(sandbox: Sandbox, endpoint: string): (...args: string[]) => Program {
  return (...args) => sandbox.start([programPath('consul'), ...args], { env: { CONSUL_HTTP_ADDR: endpoint } });
}

onBothServers(
  'consul',
  { ...client, scenario: 'writes, lists, swaps, exports and deletes keys' },
  async (sandbox, { endpoint }) => {
    const consul = consulAt(sandbox, endpoint);
    const kv = (...args: string[]): Promise<string> => outputOf(consul('kv', ...args));
    await kv('put', '-flags=42', 'app/mode', 'fast');
    await kv('put', 'app/db/host', 'north');
    expect(await kv('get', 'app/mode')).toBe('fast\n');
    expect(await kv('get', '-keys', 'app/')).toBe('app/db/\napp/mode\n');

    const details = await kv('get', '-detailed', 'app/mode');
    expect(details).toMatch(/^Flags +42$/m);
    const swap = ['put', '-cas', `-modify-index=${/^ModifyIndex +(\d+)$/m.exec(details)?.[1]}`, '-flags=7', 'app/mode'];
    await kv(...swap, 'slow');
    expect(await consul('kv', ...swap, 'late').ended).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('CAS failed'),
    });

    const exported = await kv('export', 'app/');
    await kv('delete', '-recurse', 'app/');
    expect(await consul('kv', 'get', 'app/mode').ended).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('No key exists'),
    });
    await kv('import', exported);
    expect(await kv('get', '-recurse', 'app/')).toBe('app/db/host:north\napp/mode:slow\n');
    expect(await kv('export', 'app/')).toBe(exported);
  },
);

onBothServers(
  'consul',
  { ...client, scenario: 'passes a lock to a waiting process' },
  async (sandbox, { endpoint, endpoints }) => {
    const consul = consulAt(sandbox, endpoint);
    const other = consulAt(sandbox, endpoints.at(-1) ?? endpoint);
    const holder = consul(
      'lock',
      'jobs/nightly',
      'echo first; until [ -e release ]; do sleep 0.05; done; touch released',
    );
    await holder.prints('first');
    const waiter = other('lock', '-verbose', 'jobs/nightly', 'ls released');
    await waiter.prints('Attempting lock acquisition');
    expect(await other('lock', '-timeout=200ms', 'jobs/nightly', 'echo intruder').ended).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('timeout during lock acquisition'),
    });
    writeFileSync(join(sandbox.directory, 'release'), '');
    await outputOf(holder);
    expect(await outputOf(waiter)).toMatch(/^released$/m);
  },
);

onBothServers('consul', { ...client, scenario: 'watches a key and a prefix' }, async (sandbox, { endpoint }) => {
  const consul = consulAt(sandbox, endpoint);
  const put = (key: string, value: string): Promise<string> => outputOf(consul('kv', 'put', key, value));
  await put('app/mode', 'first');
  const key = consul('watch', '-type=key', '-key=app/mode', 'cat');
  const prefix = consul('watch', '-type=keyprefix', '-prefix=app/', 'cat');
  for (const watch of [key, prefix]) await watch.prints(btoa('first'));
  await put('app/mode', 'second');
  for (const watch of [key, prefix]) await watch.prints(btoa('second'));
  await outputOf(consul('kv', 'delete', 'app/mode'));
  for (const watch of [key, prefix]) await watch.prints('null');
});
