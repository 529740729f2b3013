import { expect, it } from 'vitest';
import type { Client } from './client.ts';
import { applied, FakeCluster, track } from './testing/fake-cluster.ts';

/** Hides the options from the type checker, as in a JavaScript application. */
const js = (options: object): never => options as never;

/** The message of the `TypeError` of a call that has sent nothing. */
async function refusalOf(run: (db: Client) => unknown): Promise<string> {
  const cluster = new FakeCluster();
  const db = await cluster.connect();
  cluster.onRequest = () => expect.fail('the call was sent');
  const call = track((async () => run(db))());
  await cluster.host.settle();
  expect(call.error).toBeInstanceOf(TypeError);
  return (call.error as TypeError).message;
}

it.for(['ttlMs', 'ttl', 'EX', 'expiresIn', 'expiresInSeconds', 'expirationTtl', 'expiersInMs'])(
  'the refusal of %s names expiresInMs',
  async (name) => {
    expect(await refusalOf((db) => db.set('a', 'v', js({ [name]: 'secret' })))).toBe(
      `set() has no option "${name}". Did you mean "expiresInMs"? It is in milliseconds.`,
    );
  },
);

it.for<[string, (db: Client) => unknown]>([
  ['"timeout". Did you mean "timeoutMs"?', (db) => db.get('k', js({ timeout: 1 }))],
  ['"NX". For a conditional write, call swap()', (db) => db.set('k', 'v', js({ NX: true }))],
  [`"scope". For a global call, pass regions: 'global'.`, (db) => db.set('k', 'v', js({ scope: 'global' }))],
  ['"keys_only". Did you mean "keysOnly"?', (db) => db.entries('', js({ keys_only: true })).next()],
  ['"recursive". Did you mean "prefix"?', (db) => db.watch('k', js({ recursive: true }))],
  ['"expiresAt". Did you mean "expiresAtMs"?', (db) => db.counter('k').add(1, js({ expiresAt: 1 }))],
  ['"ttl". Did you mean "expiresInMs"?', (db) => db.document('k').change(() => {}, js({ ttl: 1 }))],
  ['"ttl". Did you mean "expiresInMs"?', (db) => db.document('k').compact(js({ ttl: 1 }))],
  ['"ex". Did you mean "expiresInMs"?', (db) => db.txn({ then: [js({ set: 'k', value: '', ex: 1 })] })],
  ['"when". Did you mean "if"?', (db) => db.txn(js({ when: [], then: [{ delete: 'k' }] }))],
  ['the transaction step that writes it', (db) => db.txn().commit(js({ expiresInMs: 1 }))],
  ['txn() has no option "blocking"', (db) => db.txn(...(js([undefined, { blocking: true }]) as []))],
  ['counter() has no option', (db) => db.counter(...(js(['k', { expiresInMs: 1 }]) as [string]))],
  ['swap() has no option "consistent"', (db) => db.swap('k', 'v', null, js({ consistent: false }))],
  ['swap() has no option "w"', (db) => db.swap('k', 'v', null, js({ w: 2 }))],
  ['deletePrefix() has no option "dryRun"', (db) => db.deletePrefix('a', js({ dryRun: true }))],
  ['"dryrun". Did you mean "dryRun"?', (db) => db.rollback('a', js({ dryrun: true }))],
  ['"forse". Did you mean "force"?', (db) => db.changeMembers(js({ forse: true }))],
  ['"forse". Did you mean "force"?', (db) => db.close(js({ forse: true }))],
  ['lease() has no option "regions"', (db) => db.lease(1_000, js({ key: 'k', regions: 'all' }))],
  ['"region". Did you mean "regions"?', (db) => db.receipt('r').wait(js({ region: 2 }))],
])('a call throws a TypeError with: %s', async ([text, run]) => {
  expect(await refusalOf(run)).toContain(text);
});

it('a call that returns a promise rejects it, and does not throw', async () => {
  const db = await new FakeCluster().connect();
  const unknown = js({ unknown: 1 });
  const calls = [
    db.get('k', unknown),
    db.set('k', 'v', unknown),
    db.swap('k', 'v', null, unknown),
    db.delete('k', unknown),
    db.list('', unknown),
    db.counter('c').add(1, unknown),
    db.map('m').get(unknown),
    db.document('d').save({}, unknown),
  ];
  for (const result of await Promise.allSettled(calls)) expect(result).toMatchObject({ reason: { name: 'TypeError' } });
});

it('connect refuses an option of the calls, and one of its timing', async () => {
  await expect(new FakeCluster().connect(js({ consistent: false }))).rejects.toThrow(
    'connect() has no option "consistent". Pass it to each call that supports it, such as get().',
  );
  await expect(new FakeCluster().connect(js({ timing: { idle: 1 } }))).rejects.toThrow('Did you mean "idleMs"?');
});

it('an option that is undefined, or that only describes the call, is accepted', async () => {
  const cluster = new FakeCluster();
  cluster.onRequest = () => applied;
  const db = await cluster.connect();
  const swap = track(db.swap('k', 'v', null, js({ ttl: undefined, consistent: true })));
  await cluster.host.settle();
  expect(swap.value?.valid).toBe(true);
});

it('the message does not repeat a long name', async () => {
  expect((await refusalOf((db) => db.get('k', js({ ['x'.repeat(1_000)]: 1 })))).length).toBeLessThan(400);
});
