import { mkdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import type { Client } from '@skerry/client';
import { followPrefix } from '@skerry/config';
import { rolloutStatus } from '@skerry/delivery';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { writeSkerryScript, type CommandResult } from '../../support/harness/cli.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { Program } from '../../support/harness/program.ts';
import { until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { wordsOf } from '../../tidy/documents.ts';
import { repository } from '../packages/project.ts';
import { hasCommand } from '../storage/processes.ts';
import { endsOf } from './git-repository.ts';
import { patternOf, stepsOf } from './tutorial-steps.ts';

/* One journey that begins with the page "Protect production" (I31). The simulator's `protection.test.ts` has the cases that need time. */

const bootstrapToken = 'bootstrap-token-of-this-test';
const patience = { timeout: 60_000 };
const app = 'prod/shop/app.yaml';
/** The command omits this warning if a listing is slow. */
const unmatchedWarning = /^Warning: .* matches no stored key.*\n/gm;
const page = readFileSync(join(repository, 'docs', 'protect.md'), 'utf8')
  .replaceAll(/(--min-rollout|at least) 2m/g, '$1 1s')
  .replaceAll(/(--min-bake|bakes for at least) 1m/g, '$1 10ms')
  .replaceAll(unmatchedWarning, '')
  .replace('bake: 1m', 'bake: 10ms')
  .replaceAll('region-1, region-2', 'region-1')
  // On a slow machine, a rollout lasts a second by itself.
  .replace(/^prod\/shop\/: waiting.*\n…\n/m, '');

const root = createTestDirectory('protect');
/** The tokens that the page has created, by the name of their variable. */
const tokens = new Map<string, string>();
let cluster: Cluster;
let db: Client;

beforeAll(async () => {
  mkdirSync(join(root, 'services', 'shop'), { recursive: true });
  writeFileSync(join(root, 'services', 'shop', 'app.yaml'), 'timeoutMs: 500\n');
  writeFileSync(join(root, 'skerry.yaml'), /```yaml\n(.*?)```/s.exec(page)?.[1] ?? '');
  writeSkerryScript(root);
  cluster = await Cluster.start({ sizes: [1], launcher: inThisProcess, settings: { bootstrapToken, partitions: 2 } });
  db = await cluster.region(0).client(undefined, { accessToken: bootstrapToken });
  await until(
    'the finalization',
    async () => (await cluster.nodes[0]?.status())?.upgrade?.state === 'finalized',
    60_000,
  );
});

afterAll(async () => {
  await cluster.stop();
  cluster.remove();
  removeTestDirectory(root);
});

/** Runs a command in this process, as the operator or with a token of the page. Quotes work as in a shell. */
function cli(line: string, { as = '' } = {}): Promise<CommandResult> {
  const words = wordsOf(line).map((word) => tokens.get(word.slice(2, -1)) ?? word.replace(/^(['"])(.*)\1$/, '$2'));
  const file = /^(?:plan|apply)/.test(line) && !line.includes('--prefix') ? ['--file', join(root, 'skerry.yaml')] : [];
  const env = { SKERRY_ACCESS_TOKEN: tokens.get(as) ?? bootstrapToken, SKERRY_FAILOVER: 'false' };
  return skerry(cluster.nodes[0]?.clientUrl ?? '', [...words, ...file], { env });
}

/** Runs one line of the page: a command, the assignment of its output, or an `echo` into a file. */
async function enter(line: string): Promise<CommandResult> {
  const [, text, file] = /^echo '(.*)' > (\S+)$/.exec(line) ?? [];
  if (file !== undefined) {
    writeFileSync(join(root, file), `${text}\n`);
    return { code: 0, out: '', err: '' };
  }
  const [, variable, command = line] = /^(\w+)=\$\((.*)\)$/.exec(line) ?? [];
  const result = await cli(command.replace(/^skerry /, ''));
  if (variable !== undefined) tokens.set(variable, result.out.trim());
  return result;
}

function reasonOf({ code, out }: CommandResult): unknown[] {
  return [code, (JSON.parse(out) as { reason: unknown }).reason];
}

test('every step of "Protect production" prints what the page shows', { timeout: 240_000 }, async () => {
  const steps = stepsOf(page);
  expect(steps.length).toBeGreaterThan(8);
  for (const { script: shown, code, output } of steps) {
    const script = shown
      .replace(/(?<=--key-version )\w+/, (await db.get(app)).version ?? '')
      .replace(/(?<=--at )\S+/, '0s');
    let printed = '';
    for (const line of script.trim().split('\n')) {
      const result = await enter(line);
      expect({ line, ...result }).toMatchObject({ line, code: line.startsWith('echo') ? 0 : code });
      printed += result.out + result.err;
    }
    if (output !== undefined) expect(printed.replaceAll(unmatchedWarning, '')).toMatch(patternOf(output));
  }
  expect((await db.history(app, { limit: 1 })).entries).toMatchObject([
    { author: 'alice', message: 'bypass "incident 4711"' },
  ]);
  await expect.poll(() => cluster.nodes[0]?.log, patience).toMatch(/^(?=.*"audit":true)(?=.*alice).*incident 4711/m);
});

test('a freeze that begins during a rollout aborts it, and the next apply after the freeze rolls it out', async () => {
  const instance = followPrefix(db, {
    prefix: 'prod/shop/',
    instance: 'web-1',
    health: () => true,
    activate: () => {},
  });
  onTestFinished(() => instance.close());
  const states = async (): Promise<unknown[]> =>
    (await rolloutStatus(db, 'prod/shop/')).regions.flatMap(({ groups }) =>
      groups.map((one) => [one.state, one.rollout]),
    );
  const healthy = (): Promise<void> => expect.poll(states, patience).toEqual([['healthy', null]]);
  const apply = 'apply --only prod/shop/ --drift overwrite -o json';
  await healthy();
  const operator = `--endpoint ${cluster.nodes[0]?.clientUrl} --access-token ${bootstrapToken}`;
  const gate = `${join(root, 'skerry')} freeze set incident --keys 'prod/**' --until 1h ${operator} >/dev/null 2>&1`;
  const aborted = await cli(`${apply} --gate "${gate}"`, { as: 'PIPELINE' });
  expect([aborted.code, JSON.parse(aborted.out).results]).toMatchObject([
    2,
    [{ state: 'skipped', reason: 'frozen', rollout: { state: 'aborted', reason: 'frozen' } }],
  ]);
  expect((await cli('plan', { as: 'PIPELINE' })).out).toMatch(/\nfreeze incident on prod\/\*\*.*\nprotection prod on /);

  await cli('freeze rm incident');
  await healthy();
  const unstaged = await cli(`${apply} --stages 100% --bake 1ms`, { as: 'PIPELINE' });
  expect([...reasonOf(unstaged), unstaged.err]).toEqual([2, 'protected', expect.stringContaining('begin with 1,25%')]);
  expect(endsOf(await cli(apply, { as: 'PIPELINE' }))).toEqual(['promoted']);
  expect((await db.get(app)).value).toBe('timeoutMs: 900\n');
});

test('the other commands that change protected keys need a bypass, which the pipeline does not have', async () => {
  const backup = join(root, 'backup.jsonl');
  expect((await cli(`backup save ${backup}`)).out).toContain('2 protections');
  const needsBypass = async (line: string, as = 'ON_CALL'): Promise<void> => {
    const before = (await db.get(app)).version;
    const refused = await cli(`${line} -o json`, { as });
    expect([line, ...reasonOf(refused), (await db.get(app)).version]).toEqual([line, 2, 'protected', before]);
    expect(refused.err).toContain('--bypass');
    expect(await cli(`${line} --bypass drill`, { as }), line).toMatchObject({ code: 0 });
    expect((await db.history(app, { limit: 1 })).entries[0]?.message, line).toMatch(/^bypass "drill"/);
  };
  await needsBypass('rollout undo prod/shop/');
  const direct = 'apply --only prod/shop/ --drift overwrite --no-stages';
  expect((await cli(`${direct} --bypass drill`, { as: 'PIPELINE' })).err).toMatch(/FORBIDDEN.*bypass/);
  await needsBypass(direct);
  await needsBypass(`kv rollback ${app}`);
  await needsBypass(`backup restore ${backup} --mode rewind --prefix prod/ --yes`, '');
  mkdirSync(join(root, 'services', 'other'));
  writeFileSync(join(root, 'services', 'other', 'app.yaml'), '');
  rmSync(join(root, 'services', 'shop', 'app.yaml'));
  rmdirSync(join(root, 'services', 'shop'));
  expect((await cli('plan')).out).toContain(
    '--remove prod/shop/ --bypass REASON\nskerry apply --remove staging/shop/\n',
  );
  await needsBypass('apply --remove prod/shop/ --force');

  // The restore writes the key before the rule that would refuse it.
  await cli('protect rm prod');
  expect(await cli(`backup restore ${backup} --mode merge`)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^restored 1 key;.*restored 1 protection\n$/s),
  });
  expect(await db.changeRules()).toMatchObject([
    { kind: 'global', name: 'names' },
    { name: 'prod', minRolloutMs: 1_000, stages: ['1', '25%'], minBakeMs: 10 },
  ]);
});

// The page's script calls curl and jq.
test.skipIf(!hasCommand('curl') || !hasCommand('jq'))(
  'the chat script exits when its first post fails, and posts that message as text after a restart (skipped without curl and jq)',
  async () => {
    const posts: unknown[] = [];
    let status = 500;
    const chat = createServer(
      (request, response) =>
        void textOf(request).then((body) => (posts.push(JSON.parse(body)), response.writeHead(status).end('ok'))),
    );
    await new Promise<void>((resolve) => chat.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void chat.close());
    const env = {
      PATH: `${root}:${process.env['PATH']}`,
      SKERRY_ENDPOINTS: cluster.nodes[0]?.clientUrl,
      NOTIFIER: tokens.get('NOTIFIER'),
      WEBHOOK_URL: `http://127.0.0.1:${(chat.address() as AddressInfo).port}/`,
    };
    const run = (flags: string): Program => {
      const script = (/```bash\n(.*?)```/s.exec(page)?.[1] ?? '').replace(
        'changes prod/',
        `changes prod/new/ ${flags}`,
      );
      const shell = new Program(['bash', '-c', script], { cwd: root, input: '', env });
      onTestFinished(() => shell.kill());
      return shell;
    };

    // The script begins at a whole second, and would post the changes of rules that the test before made in it.
    const nextSecondMs = 1_000 * (Math.floor(Date.now() / 1_000) + 1);
    await expect.poll(() => Date.now(), patience).toBeGreaterThanOrEqual(nextSecondMs);
    const first = run('');
    await first.prints('waiting for changes');
    await db.set('prod/new/kill-switch.json', 'secret', { message: '<!channel> "$(touch hacked)" \\n & more' });
    expect(await first.ended).toMatchObject({ code: 1, stderr: expect.stringContaining('500') });

    status = 200;
    expect(await run('--count 1').ended).toEqual({ code: 0, stdout: '', stderr: '' });
    const text = expect.stringMatching(/kill-switch\.json.*&lt;!channel&gt; "\$\(touch hacked\)" \\n &amp; more$/);
    expect(posts).toEqual([{ text }, { text }]);
    expect(readFileSync(join(root, 'cursor'), 'utf8')).toMatch(/^\S{8,}\n$/);
  },
);
