import { expect, test } from 'vitest';
import { backupOf } from '../../testing/backups.ts';
import { startCli, type TestCli } from '../../testing/test-cli.ts';

const wallMs = Date.UTC(2_020);
const input = backupOf([
  { key: 'session', value: 'ana', version: '1', expiresAtMs: wallMs + 3_600_000 },
  { key: 'setting', value: 'on', version: '1' },
]);

async function afterLogout(): Promise<TestCli> {
  const cli = await startCli({ wallMs });
  await cli.db.set('session', 'ana');
  await cli.db.delete('session');
  return cli;
}

test.each(['merge', 'rewind --yes'])(
  'a restore with --mode %s brings back no key with a deadline unasked',
  async (mode) => {
    const cli = await afterLogout();
    const line = `backup restore - --mode ${mode}`;
    const refused = await cli.line(line, { input });
    expect(refused).toMatchObject({
      code: 2,
      err: expect.stringMatching(/1 key with a deadline.*: session\..*--expiring-keys/),
    });
    expect(await cli.line(line, { input, reply: '' })).toMatchObject({ code: 2 });
    expect(await cli.keys()).toEqual([]);

    const skipped = { code: 0, out: expect.stringContaining('; 1 skipped (with a deadline)\n') };
    expect(await cli.line(line, { input, reply: 's' })).toMatchObject(skipped);
    expect(await cli.line(`${line} --expiring-keys skip`, { input })).toMatchObject(skipped);
    expect(await cli.line(`${line} --prefix setting`, { input })).toMatchObject({ code: 0 });
    expect(await cli.keys()).toEqual(['setting']);

    await cli.line(line, { input, reply: 'r' });
    expect(await cli.keys()).toEqual(['session', 'setting']);
    expect(await cli.line(line, { input })).toMatchObject({ code: 0 });
    await cli.db.delete('session');
    await cli.line(`${line} --expiring-keys restore`, { input });
    expect(await cli.keys()).toEqual(['session', 'setting']);
  },
);

test.each(['--as new', '--mode merge'])(
  'a restore with %s into a cluster that has never had data does not ask',
  async (how) => {
    const cli = await startCli({ wallMs });
    expect(await cli.line(`backup restore - ${how}`, { input })).toMatchObject({ code: 0 });
    expect(await cli.keys()).toEqual(['session', 'setting']);
  },
);
