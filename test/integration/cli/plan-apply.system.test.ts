import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runCli } from '../../../packages/apps/cli/src/program.ts';
import { testTerminal } from '../../../packages/apps/cli/src/testing/test-terminal.ts';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';

const files = {
  'prod/app.yaml': 'timeoutMs: 2000\nretries: 3\nlogLevel: info\n',
  'prod/flags.json': '{ "newCheckout": false }\n',
  'staging/app.yaml': 'timeoutMs: 5000\nretries: 1\nlogLevel: debug\n',
};
const root = createTestDirectory('plan-apply');
const tokens = { pipeline: '', reader: '', partial: '', operator: bootstrapToken };
let region: HttpRegion;
let db: Client;

beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 4 });
  await region.untilFinalized();
  tokens.pipeline = await region.secure.token('pipeline', [{ prefix: '', allow: ['read', 'write'] }]);
  tokens.reader = await region.secure.token('reader', [{ prefix: 'shop/', allow: ['read'] }]);
  tokens.partial = await region.secure.token('partial', [{ prefix: 'shop/prod/', allow: ['read', 'write'] }]);
  db = await connect({ endpoints: [region.secure.server.clientUrl], accessToken: bootstrapToken });
  const schema = JSON.stringify({ type: 'object', properties: { timeoutMs: { type: 'integer' } } });
  await setSchema('app', { keys: ['shop/*/app.yaml', 'invalid/*/app.yaml'], schema });
  await setSchema('passwords', { keys: ['secret/**'], format: 'text', secret: true });
});
afterAll(async () => {
  await db.close();
  await region.stop();
  removeTestDirectory(root);
});

async function setSchema(name: string, body: object): Promise<void> {
  const { status, text } = await region.call(`PUT /v1/schemas/${name}`, { body });
  if (status >= 300) throw new Error(text);
}

/** A directory of three files, and the commands on it. */
class Checkout {
  readonly directory: string;
  readonly prefix: string;

  constructor(prefix: string, name = prefix) {
    this.prefix = prefix;
    this.directory = join(root, name);
    for (const [path, content] of Object.entries(files)) this.write(path, content);
  }

  write(path: string, content: string | Uint8Array): void {
    mkdirSync(dirname(join(this.directory, path)), { recursive: true });
    writeFileSync(join(this.directory, path), content);
  }

  run(line: string, as: keyof typeof tokens = 'pipeline', reply: string | null = null): Promise<CommandResult> {
    const words = [...line.split(' '), ...(line.includes('--forget') ? [] : [this.directory]), '--prefix', this.prefix];
    return skerry(region.secure.server.clientUrl, words, { env: { SKERRY_ACCESS_TOKEN: tokens[as] }, reply });
  }

  /** Applies through a terminal on which `meanwhile` runs between the plan and the confirmation. */
  async applyAround(meanwhile: () => Promise<unknown>, ...flags: string[]): Promise<CommandResult> {
    const env = { SKERRY_ENDPOINTS: region.secure.server.clientUrl, SKERRY_ACCESS_TOKEN: tokens.pipeline };
    const terminal = testTerminal({ env });
    const words = ['apply', this.directory, '--prefix', this.prefix, ...flags];
    const code = await runCli(words, { ...terminal, errIsTty: true, ask: () => meanwhile().then(() => 'y') });
    return { code, out: terminal.printed(), err: terminal.errors() };
  }
}

function ended(code: number, stream: 'out' | 'err', text: string | RegExp): object {
  return { code, [stream]: typeof text === 'string' ? expect.stringContaining(text) : expect.stringMatching(text) };
}

async function valueOf(key: string): Promise<string | null> {
  return (await db.get(key)).value;
}

test('a pipeline can plan a directory with a read-only token and then apply it, and a repeated apply triggers no watch event', async () => {
  const shop = new Checkout('shop/');
  expect(await shop.run('plan --check', 'reader')).toMatchObject(ended(2, 'out', 'Plan for shop/: 3 to create'));
  expect(await shop.run('apply', 'reader')).toMatchObject(ended(1, 'err', 'needs "write" on all of "shop/"'));
  expect(await shop.run('apply', 'pipeline', 'n')).toMatchObject(ended(2, 'err', 'not confirmed'));
  expect(await shop.run('apply -m first')).toMatchObject(ended(0, 'out', 'Applied: changed 3 keys'));
  expect((await db.history('shop/prod/app.yaml')).entries).toMatchObject([{ author: 'pipeline', message: 'first' }]);
  expect(await shop.run('plan --check', 'reader')).toMatchObject(
    ended(0, 'out', /Last applied by pipeline at \S+: first/),
  );
  expect(await shop.run('plan', 'partial')).toMatchObject(ended(1, 'err', 'needs "read" on all of "shop/"'));

  const watch = db.watch('shop/', { prefix: true, cursor: '' });
  while ((await watch.next()).value?.reset !== 'last');
  expect(await shop.run('apply', 'reader')).toMatchObject(ended(0, 'out', 'Nothing to apply'));
  expect(await shop.run('apply --wait-regions all')).toMatchObject(ended(0, 'out', 'Nothing to apply'));
  shop.write('prod/app.yaml', 'timeoutMs: 3000\nretries: 3\nlogLevel: info\n');
  expect(await shop.run('plan -o markdown', 'reader')).toMatchObject(
    ended(0, 'out', '-timeoutMs: 2000\n+timeoutMs: 3000\n'),
  );
  await shop.run('apply');
  for await (const { events } of watch) {
    if (events.length === 0) continue;
    expect(events).toMatchObject([{ key: 'shop/prod/app.yaml', value: expect.stringContaining('3000') }]);
    break;
  }
  expect((await db.history('shop/', { prefix: true })).entries).toHaveLength(4);
});

test('one invalid file stops the whole apply, unless an operator skips the schemas', async () => {
  const checkout = new Checkout('invalid/');
  checkout.write('prod/app.yaml', '\ufeffretries: 1\r\ntimeoutMs: fast\r\n');
  const violation = 'invalid/prod/app.yaml, line 2: /timeoutMs must be an integer (schema "app")';
  expect(await checkout.run('plan')).toMatchObject(ended(2, 'out', violation));
  expect(await checkout.run('apply')).toMatchObject(ended(2, 'err', violation));
  expect(await checkout.run('apply --skip-schema')).toMatchObject(ended(1, 'err', 'operate'));
  expect((await db.list('invalid/')).entries).toEqual([]);
  expect((await checkout.run('apply --skip-schema', 'operator')).code).toBe(0);
  expect(await valueOf('invalid/prod/app.yaml')).toBe('\ufeffretries: 1\r\ntimeoutMs: fast\r\n');
});

test('a file that kv import would skip, such as a broken link, makes apply fail instead of pruning its key', async () => {
  const checkout = new Checkout('files/');
  checkout.write('wide.txt', Buffer.from('\ufeffa', 'utf16le'));
  symlinkSync('missing', join(checkout.directory, 'link'));
  expect(await checkout.run('apply --prune')).toMatchObject(
    ended(2, 'err', /link: a broken symbolic link\n.*wide.txt: line 1 is not UTF-8/),
  );
  expect(await checkout.run('apply --bytes --exclude link')).toMatchObject(ended(0, 'out', 'Binary values differ'));
});

test('apply reports the author and message of a write made outside of apply, and keeps or overwrites that write only on request', async () => {
  const checkout = new Checkout('drift/');
  await checkout.run('apply');
  const lease = await db.lease(60_000, { key: 'drift/prod/app.yaml' });
  await db.set('drift/prod/app.yaml', 'hotfix', { message: 'incident 4711', lease: lease.id });
  await db.delete('drift/prod/flags.json', { message: 'cleanup' });
  const refused = await checkout.run('apply --yes');
  expect(refused).toMatchObject(ended(2, 'err', '2 keys were changed outside of apply'));
  expect(refused.out).toMatch(
    /Written outside of apply by bootstrap at \S+: incident 4711.*Deleted outside of apply by bootstrap at \S+: cleanup/s,
  );
  checkout.write('new', 'x');
  expect(JSON.parse((await checkout.run('apply --drift keep -o json')).out)).toMatchObject({
    counts: { drift: 2 },
    result: { written: 1 },
  });
  expect(await checkout.run('plan --check')).toMatchObject(ended(2, 'out', '2 drifted, 2 unchanged'));
  expect((await checkout.run('apply --drift overwrite')).code).toBe(0);
  await lease.revoke();
  expect((await checkout.run('plan --check')).code).toBe(0);
});

test('if a counter has replaced the key of a file, apply can keep or prune the counter, but cannot overwrite it', async () => {
  const checkout = new Checkout('types/');
  await checkout.run('apply');
  await db.delete('types/prod/flags.json');
  await db.counter('types/prod/flags.json').add(1);
  expect(await checkout.run('apply --drift keep')).toMatchObject(ended(0, 'out', 'holds another type'));
  expect(await checkout.run('apply --drift overwrite')).toMatchObject(ended(2, 'err', 'delete it first'));
  rmSync(join(checkout.directory, 'prod/flags.json'));
  expect((await checkout.run('apply --drift overwrite --prune')).code).toBe(0);
  expect(await valueOf('types/prod/flags.json')).toBeNull();
});

test('plan and apply do not print a value that a schema marks as secret, even if its file was deleted', async () => {
  const checkout = new Checkout('secret/');
  checkout.write('password', 'hunter2');
  expect((await checkout.run('apply')).out).not.toContain('hunter2');
  rmSync(join(checkout.directory, 'password'));
  expect((await checkout.run('plan --prune -o json')).out).not.toContain('hunter2');
  expect((await checkout.run('plan --prune --show-secrets')).out).toContain('-hunter2');
});

test('of two concurrent applies that change different keys, one is written whole and the other is refused', async () => {
  const checkouts = [new Checkout('race/', 'left'), new Checkout('race/', 'right')];
  await checkouts[0]?.run('apply');
  for (const [i, checkout] of checkouts.entries())
    for (const path of ['a', 'b', 'c']) checkout.write(`${i}${path}`, 'x');
  const waiting: (() => void)[] = [];
  const bothPlanned = (): Promise<void> =>
    new Promise((resolve) => {
      if (waiting.push(resolve) === 2) for (const release of waiting) release();
    });
  const codes = (await Promise.all(checkouts.map((checkout) => checkout.applyAround(bothPlanned)))).map(
    ({ code }) => code,
  );
  expect(new Set(codes)).toEqual(new Set([0, 2]));
  expect(await checkouts[codes.indexOf(0)]?.run('plan --check --prune')).toMatchObject(
    ended(0, 'out', /no changes, 6 unchanged\n/),
  );
});

test('a large change needs --no-atomic, shows progress, and is completed by a second run', async () => {
  const checkout = new Checkout('large/');
  for (let i = 100; i < 620; i++) checkout.write(`z/${i}`, 'x');
  expect(await checkout.run('apply')).toMatchObject(ended(2, 'err', 'Use --no-atomic to write them in 3 transactions'));
  const interrupted = await checkout.applyAround(() => db.set('large/z/619', 'x'), '--no-atomic');
  expect(interrupted).toMatchObject(ended(4, 'err', /Reading: 1 file.*at least 500 keys changed/s));
  expect(await checkout.run('apply --no-atomic')).toMatchObject(ended(0, 'out', '22 to create, 501 unchanged'));
});

test('apply refuses a prefix inside an applied prefix until apply --forget releases the outer prefix, whose keys remain', async () => {
  const [outer, inner] = [new Checkout('outer/'), new Checkout('outer/inner/', 'inner')];
  await outer.run('apply');
  expect(await inner.run('apply')).toMatchObject(ended(2, 'err', 'skerry apply --forget'));
  expect((await outer.run('apply --forget')).code).toBe(0);
  expect(await outer.run('apply --forget')).toMatchObject(ended(2, 'err', 'has no apply record'));
  expect((await inner.run('apply')).code).toBe(0);
  expect(await valueOf('outer/prod/flags.json')).toContain('newCheckout');
});

test('plan and apply warn about changed files that applications may misread, in every format', async () => {
  await setSchema('conf', { keys: ['warned/*.conf'], format: 'yaml' });
  await setSchema('pins', { keys: ['warned/pin.yaml'], secret: true });
  const warned = new Checkout('warned/');
  const texts = {
    'a.conf': 'a: 1\nb: NO',
    'b.json': '\uFEFF{}',
    'c.toml': 'a = 07:32',
    notes: 'a: NO',
    'pin.yaml': 'a: 0123',
  };
  for (const [path, text] of Object.entries(texts)) warned.write(path, text);
  const warnings = [
    'warned/a.conf, line 2: YAML 1.1 reads NO as false, and YAML 1.2 as a string; write "NO" in quotes, or false without them',
    expect.stringContaining('warned/b.json, line 1: the value starts with a byte-order mark'),
    expect.stringContaining('warned/c.toml, line 1: a time without seconds'),
    'warned/pin.yaml, line 1: YAML 1.1 and 1.2 parsers read an unquoted value differently; put it in quotes if it is a string',
  ];
  expect(JSON.parse((await warned.run('plan -o json')).out)).toMatchObject({ warnings });
  expect(await warned.run('plan --show-secrets')).toMatchObject(ended(0, 'out', 'reads 0123 as 83'));
  for (const line of ['plan', 'plan -o markdown', 'apply']) {
    const result = await warned.run(line);
    expect(result).toMatchObject(ended(0, 'out', /warnings\s[^]*warned\/a.conf, line 2: YAML 1.1 reads NO/));
    expect(result.out).not.toContain('0123');
  }
  expect(await valueOf('warned/b.json')).toBe('\uFEFF{}');
  expect((await warned.run('plan')).out).not.toContain('warnings');
});
