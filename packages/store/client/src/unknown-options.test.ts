import { expect, it, onTestFinished, vi } from 'vitest';
import type { Client } from './client.ts';
import { applied, FakeCluster, track } from './testing/fake-cluster.ts';

/** Hides the options from the type checker, as in a JavaScript application. */
const js = (options: object): never => options as never;

async function warningsOf(run: (db: Client) => unknown, options: object = {}): Promise<string[]> {
  const warnings: string[] = [];
  const cluster = new FakeCluster();
  const db = await cluster.connect({ ...options, onWarning: (message) => warnings.push(message) });
  const calls = Promise.allSettled([run(db)].flat());
  await cluster.host.settle();
  await db.close();
  await calls;
  return warnings;
}

it.for(['ttlMs', 'ttl', 'EX', 'expiresIn', 'expiresInSeconds', 'expirationTtl', 'expiersInMs'])(
  '%s causes one warning that names expiresInMs',
  async (name) => {
    const options = js({ [name]: 'secret' });
    expect(await warningsOf((db) => [db.set('a', 'v', options), db.set('b', 'v', options)])).toEqual([
      `set() ignores the unknown option "${name}". Did you mean "expiresInMs"? It is in milliseconds.`,
    ]);
  },
);

it.for<[string, (db: Client) => unknown]>([
  ['"timeout". Did you mean "timeoutMs"?', (db) => db.get('k', js({ timeout: 1 }))],
  [`"scope". For a global call, pass regions: 'global'.`, (db) => db.set('k', 'v', js({ scope: 'global' }))],
  ['"keys_only". Did you mean "keysOnly"?', (db) => db.entries('', js({ keys_only: true })).next()],
  ['"recursive". Did you mean "prefix"?', (db) => db.watch('k', js({ recursive: true }))],
  ['"expiresAt". Did you mean "expiresAtMs"?', (db) => db.counter('k').add(1, js({ expiresAt: 1 }))],
  ['"ttl". Did you mean "expiresInMs"?', (db) => db.document('k').change(() => {}, js({ ttl: 1 }))],
  ['"ex". Did you mean "expiresInMs"?', (db) => db.txn({ then: [js({ set: 'k', value: '', ex: 1 })] })],
  ['"otherwise". Did you mean "else"?', (db) => db.txn(js({ otherwise: [] }))],
  ['the transaction step that writes it', (db) => db.txn().commit(js({ expiresInMs: 1 }))],
  ['counter() ignores', (db) => db.counter(...(js(['k', { expiresInMs: 1 }]) as [string]))],
  ['swap() ignores', (db) => db.swap('k', 'v', null, js({ consistent: false }))],
  ['deletePrefix() ignores', (db) => db.deletePrefix('a', js({ dryRun: true, message: 'm' }))],
  ['"forse". Did you mean "force"?', (db) => db.changeMembers(js({ forse: true }))],
  ['"region". Did you mean "regions"?', (db) => db.receipt('r').wait(js({ region: 2 }))],
])('a call warns with: %s', async ([text, run]) => {
  expect(await warningsOf(run)).toEqual([expect.stringContaining(text)]);
});

it('connect warns about an option of the calls, and about its timing', async () => {
  expect(await warningsOf(() => {}, { consistent: false, timing: { idle: 1 } })).toEqual([
    'connect() ignores the unknown option "consistent". Pass it to each call that supports it, such as get().',
    'The timing of connect() ignores the unknown option "idle". Did you mean "idleMs"?',
  ]);
});

it('undefined options, and the extra options of released packages, cause no warning', async () => {
  const atHome = { failover: false, regions: 1 };
  const run = (db: Client): unknown => [
    db.get('k', js({ ttl: undefined })),
    db.lease(1_000, { key: 'k', ...atHome }),
    db.watch('k', { cursor: '', ...atHome }),
    db.get('k', js({ bypass: 'incident', skipSchema: true })),
    db.txn({}, js({ consistent: true })),
  ];
  expect(await warningsOf(run)).toEqual([]);
});

it('the number and the length of the warnings are limited', async () => {
  const data = Object.fromEntries(Array.from({ length: 500 }, (_, at) => [`${at}`.padEnd(1_000, 'x'), 1]));
  const warnings = await warningsOf((db) => db.get('k', data));
  expect(warnings).toHaveLength(100);
  expect(warnings[0]?.length).toBeLessThan(300);
});

it('by default, all clients of a process emit a warning once, and the call succeeds', async () => {
  const emitted = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => emitted.mockRestore());
  for (const cluster of [new FakeCluster(), new FakeCluster()]) {
    cluster.onRequest = () => applied;
    const write = track((await cluster.connect()).set('k', 'v', js({ ttlHours: 1 })));
    await cluster.host.settle();
    expect(write.value?.valid).toBe(true);
  }
  expect(emitted.mock.calls).toEqual([[expect.any(String), { type: 'SkerryWarning', code: 'SKERRY_UNKNOWN_OPTION' }]]);
});
