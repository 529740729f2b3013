import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { writeConcurrently } from '../../../testing/faults.ts';
import { startCli, type TestCli } from '../../../testing/test-cli.ts';

beforeEach(() => void vi.setSystemTime('2026-12-01T12:00:00Z'));
afterEach(() => void vi.useRealTimers());

async function changes(cli: TestCli, prefix: string): Promise<string[]> {
  await cli.cluster.converged();
  const { out } = await cli.line(`changes ${prefix} --since 1970-01-01T00:00Z`);
  return out.split('\n').filter((line) => line !== '' && !line.startsWith('Gap'));
}

test('neither the library nor a command replaces a rule with a weaker one, unless it is told to', async () => {
  const cli = await startCli();
  const set = (...call: Parameters<TestCli['db']['setChangeRule']>) =>
    cli.cluster.finish(cli.db.setChangeRule(...call));
  const scope = { name: 'p', keys: ['prod/**'] };
  const protection = { kind: 'protection', ...scope, stages: ['1', '25%'], minBakeMs: 120_000 } as const;
  const freeze = { kind: 'freeze', ...scope, untilMs: Date.UTC(2099, 0) } as const;
  for (const rule of [protection, protection, freeze]) await set(rule);
  await expect(set({ kind: 'protection', ...scope })).rejects.toThrow(/weakens the protection p.*allowWeaker/);
  await expect(set({ ...protection, except: ['prod/a'] })).rejects.toThrow('narrows');
  await expect(set({ ...freeze, untilMs: Date.UTC(2098, 0) })).rejects.toThrow('shortens');
  for (const line of ['protect set p --keys prod/**', 'freeze set p --keys prod/** --until 1h'])
    expect(await cli.line(line)).toMatchObject({ code: 2, err: expect.stringContaining('--allow-weaker') });
  expect(await cli.db.changeRules()).toMatchObject([freeze, protection]);
  await set({ ...protection, minBakeMs: 180_000 });
  await set({ ...protection, minBakeMs: 1 }, { allowWeaker: true });
  expect(await cli.db.changeRules()).toMatchObject([freeze, { minBakeMs: 1 }]);
});

test('a freeze that replaces the one in force says so, and each change of a rule has a line under its prefixes', async () => {
  const cli = await startCli();
  await cli.db.set('prod/shop/app.yaml', '');
  const first = 'freeze set f --keys prod/** --until 2098-01-01T00:00Z';
  for (const line of [first, first]) expect((await cli.line(line)).err).toBe('');
  const ended = 'this ends the freeze f on prod/**, which was in force until 2098-01-01T00:00:00Z';
  const next = await cli.line(
    'freeze set f --keys prod/** --from 2099-01-01T00:00Z --until 2099-02-01T00:00Z --allow-weaker -o json',
  );
  expect(next).toMatchObject({ code: 0, err: expect.stringContaining(`Warning: ${ended}`) });
  expect(JSON.parse(next.out)).toMatchObject({ warnings: [expect.stringContaining(ended)] });
  expect((await cli.line('freeze rm f')).err).toContain('this cancels the freeze f');
  expect((await cli.line('protect set p --keys prod/shop/**/*.yaml')).err).toContain("add 'prod/shop/*.yaml'");
  await cli.line('protect set p --keys staging/** --allow-weaker');
  await cli.line('protect rm p');
  expect((await changes(cli, 'prod/shop/')).slice(1)).toEqual([
    expect.stringMatching(/region-1 .* set the freeze f on prod\/\*\*: no changes until 2098-01-01T00:00:00Z$/),
    expect.stringContaining(`(${ended}`),
    expect.stringContaining('deleted the freeze f on prod/** (this cancels'),
    expect.stringContaining('set the protection p on prod/shop/**/*.yaml'),
    expect.stringContaining("no longer covers 'prod/shop/**/*.yaml'"),
  ]);
  expect(await changes(cli, 'other/')).toEqual([]);
});

test('a freeze and a hotfix that lose a merge are in the ledger and among the changes of both regions', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  const freeze = { kind: 'freeze', name: 'f', keys: ['prod/frozen/**'] } as const;
  const write = (year: number) => async (db: TestCli['db']) => {
    await cli.cluster.finish(db.setChangeRule({ ...freeze, untilMs: Date.UTC(year, 0) }));
    await cli.cluster.finish(db.set('prod/app', `secret ${year}`, { message: `hotfix ${year}` }));
  };
  await writeConcurrently(cli, [write(2099), write(2098)], 1_000);
  for (const region of ['region-1', 'region-2']) {
    cli.region = region;
    const listed = (await cli.line('conflicts ls prod/')).out;
    expect(listed).toMatch(/freeze:f .*until 2099-01-01T00:00:00Z +region-1 .*until 2098-01-01T00:00:00Z +region-2/);
    const lost = (await changes(cli, 'prod/')).filter((line) => line.includes('lost a merge against region-2'));
    expect(lost.toSorted((a, b) => a.length - b.length)).toEqual([
      expect.stringMatching(
        region === 'region-1' ? /it had changed prod\/app: hotfix 2099$/ : /it had changed prod\/app$/,
      ),
      expect.stringContaining('this shortens the freeze f, which now ends at 2098-01-01T00:00:00Z'),
    ]);
  }
  expect((await cli.line('conflicts ls other/')).out).not.toContain('freeze');
  expect((await cli.line('conflicts explain freeze:f')).out).toMatch(
    /lost: the freeze f on prod\/frozen.*\n.*\n.*wins\)\n$/,
  );
  const [, id] = /^(\S+) .*freeze:f/m.exec((await cli.line('conflicts ls')).out) ?? [];
  expect(await cli.line(`conflicts restore ${id}`)).toMatchObject({
    code: 2,
    err: expect.stringContaining('set the rule again'),
  });
});

test('a cursor is accepted with the newline of its file', async () => {
  const cli = await startCli();
  for (const message of ['first', 'second']) await cli.db.set('a/b', '', { message });
  const follow = ['changes', 'a/', '--follow', '--count', '1', '-o', 'json'];
  const { cursor } = JSON.parse((await cli.run([...follow, '--since', '1970-01-01T00:00Z'])).printed()) as {
    cursor: string;
  };
  expect((await cli.run([...follow, '--cursor', `${cursor}\r\n`])).printed()).toContain('"message":"second"');
});
