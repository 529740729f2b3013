import { afterAll, beforeAll, expect, test } from 'vitest';
import { Skerry } from '../lib/skerry.ts';

let skerry: Skerry;

beforeAll(async () => {
  skerry = await Skerry.start({ sizes: [1, 1], protocols: ['consul'] });
  await skerry.command(['lock-region', 'set', 'locks/', 'region-1']);
});
afterAll(() => skerry.stop());

/** `region` counts from 1, and `line` is a method and a path below `/v1/`. */
async function call(region: number, line: string, body?: string): Promise<{ outcome: string; index: string }> {
  const [method = '', path] = line.split(' ');
  const response = await fetch(`http://${skerry.endpoints('consul', region - 1)[0]}/v1/${path}`, {
    method,
    body: body ?? null,
  });
  return {
    outcome: `${response.status} ${await response.text()}`,
    index: response.headers.get('x-consul-index') ?? '',
  };
}

async function outcome(region: number, line: string, body?: string): Promise<string> {
  return (await call(region, line, body)).outcome;
}

/** Follows a key with blocking queries until it has this value, and returns its entry. */
async function awaitValue(region: number, key: string, value: string): Promise<string> {
  let response = await call(region, `GET kv/${key}`);
  while (!response.outcome.includes(`"Value":"${btoa(value)}"`))
    response = await call(region, `GET kv/${key}?index=${response.index}`);
  return response.outcome;
}

async function createSession(region: number): Promise<string> {
  return /[\da-f-]{36}/.exec(await outcome(region, 'PUT session/create'))?.[0] ?? '';
}

test('a blocking query returns a write of another region, with all 64 bits of its flags', async () => {
  const waiting = awaitValue(2, 'app/mode', 'fast');
  await call(1, 'PUT kv/app/mode?flags=18446744073709551615', 'fast');
  expect(await waiting).toContain('"Flags":18446744073709551615,');
});

test('the parameter dc can name another region only in a stale read of keys', async () => {
  expect(await outcome(2, 'GET catalog/datacenters')).toBe('200 ["region-2","region-1"]');
  await call(2, 'PUT kv/app/local?dc=region-2', 'here');
  expect(await outcome(2, 'GET kv/app/local?raw&stale&dc=region-1')).toBe('200 here');
  expect(await outcome(2, 'PUT txn?stale&dc=region-1', '[{"KV":{"Verb":"get","Key":"app/local"}}]')).toMatch(/^200 /);
  for (const line of ['GET kv/app/local?', 'PUT kv/app/local?stale&', 'GET session/list?stale&', 'PUT session/create?'])
    expect(await outcome(2, `${line}dc=region-1`)).toMatch(/^500 No path to datacenter/);
});

test('only the region that grants the locks of a key accepts acquire and cas on that key, and a refusal names that region', async () => {
  const guarded = '[{"KV":{"Verb":"check-not-exists","Key":"locks/a"}},{"KV":{"Verb":"set","Key":"locks/a"}}]';
  const session = await createSession(2);
  for (const line of [
    `PUT kv/locks/a?acquire=${session}`,
    'PUT kv/locks/a?cas=0',
    'DELETE kv/locks/a?cas=1',
    'PUT txn',
  ])
    expect(await outcome(2, line, guarded)).toMatch(/^403 .*locks\/a.*region-1/);
  expect(await outcome(1, 'PUT kv/unassigned?cas=0')).toMatch(/^403 .*skerry lock-region set/);
  expect(await outcome(1, 'PUT txn', guarded)).toMatch(/^200 /);
});

test('a plain write from another region does not release the lock that a Consul session holds on the key', async () => {
  const session = await createSession(1);
  expect(await outcome(1, `PUT kv/locks/b?acquire=${session}`, 'held')).toBe('200 true');
  expect(await awaitValue(2, 'locks/b', 'held')).not.toContain('Session');
  expect(await outcome(2, 'PUT kv/locks/b', 'remote')).toBe('200 true');
  expect(await awaitValue(1, 'locks/b', 'remote')).toContain(`"Session":"${session}"`);
  expect(await outcome(1, `PUT kv/locks/b?acquire=${await createSession(1)}`)).toBe('200 false');
});
