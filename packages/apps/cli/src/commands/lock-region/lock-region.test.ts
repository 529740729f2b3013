import { expect, test } from 'vitest';
import { startCli } from '../../testing/test-cli.ts';

test('lock-region set exits with code 3 and prints the reason if the rule does not take effect before the timeout', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  cli.cluster.cut('region-2');
  const { code, out, err } = await cli.line('lock-region set db/ region-1 --timeout 1s -o json');
  expect([code, JSON.parse(out)]).toEqual([
    3,
    { prefix: 'db/', region: 'region-1', acceptedIn: [], pending: 'waiting for region-2 to confirm the rule' },
  ]);
  expect(err).toContain('not in effect yet: waiting for region-2');
});

test('lock-region set exits with code 2 if a concurrent change wins, and so does lock-region rm if the rule does not exist', async () => {
  const cli = await startCli();
  cli.script = (db) => ({
    setLockRegion: async (...change) => {
      await db.setLockRegion(...change);
      await cli.db.setLockRegion('db/', 'any');
    },
  });
  expect(await cli.line('lock-region set db/ region-1')).toMatchObject({
    code: 2,
    err: expect.stringContaining('has replaced this one'),
  });
  expect(await cli.line('lock-region rm db')).toMatchObject({ code: 2, err: expect.stringContaining('has no rule') });
});

test('region add warns unless every key has a lock region', async () => {
  const warningsWith = async (prefix: string): Promise<string> => {
    const cli = await startCli();
    await cli.db.setLockRegion(prefix, 'region-1');
    const { code, err } = await cli.line('region add south --peer ws://127.0.0.1:1');
    expect(code).toBe(0);
    return err;
  };
  expect(await warningsWith('db/')).toContain("skerry lock-region set '' ");
  expect(await warningsWith('')).not.toContain('lock region');
});
