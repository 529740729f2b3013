import { connect, type ChangeRule } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { readJson } from './folders.ts';

/** A freeze and a protection as 0.6 stores them, roles with the action `bypass`, and their lines in a backup. */
interface Recorded {
  readonly records: Readonly<Record<string, string>>;
  readonly rules: readonly ChangeRule[];
  readonly roles: Readonly<Record<string, object>>;
  readonly backupLines: readonly { readonly skerry: string }[];
}

/** A protection with stages and a minimum bake time, as 0.7 stores it. */
interface RecordedStages {
  readonly key: string;
  readonly record: string;
  readonly rule: ChangeRule;
}

test('the rules of 0.6 and 0.7 are listed, enforced and backed up as they were recorded', async () => {
  const { records, rules, roles, backupLines } = readJson<Recorded>('format-9-rules', 'recorded.json');
  const region = await HttpRegion.start(['a'], { partitions: 1 });
  const db = await connect({ endpoints: [region.secure.server.clientUrl], accessToken: bootstrapToken });
  onTestFinished(async () => {
    await db.close();
    await region.stop();
  });
  await region.untilFinalized();
  for (const [key, value] of Object.entries(records)) await db.set(key, value);
  for (const [name, body] of Object.entries(roles)) await region.call(`PUT /v1/access/roles/${name}`, { body });
  expect(await db.changeRules()).toEqual(rules);
  await expect(db.set('prod/shop/app.yaml', '')).rejects.toMatchObject({ code: 'FROZEN' });
  await expect(db.set('prod/shop/kill-switch.json', '')).rejects.toMatchObject({ code: 'PROTECTED' });

  const linesOf = async (query: string): Promise<unknown[]> => {
    const text = await (await region.secure.fetch(`GET /admin/backup?${query}`, { port: 'admin' })).text();
    const lines = text.split('\n').filter((line) => /^\{"skerry":"(?:changeRule|\w*[rR]ole)"/.test(line));
    return lines.map((line) => JSON.parse(line) as unknown);
  };
  expect(await linesOf('access=true')).toEqual([
    ...['bypass-only', 'on-call'].map((id) => ({ skerry: 'role', id, record: roles[id] })),
    ...backupLines.filter(({ skerry }) => skerry === 'changeRule'),
  ]);
  expect(await linesOf('prefix=prod/')).toEqual([{ skerry: 'changeRule', rule: rules[0] }]);

  const fixed = readJson<RecordedStages>('format-9-fixed-stages', 'recorded.json');
  await db.set(fixed.key, fixed.record);
  expect(await db.changeRules()).toContainEqual(fixed.rule);
  expect(await linesOf('prefix=fixed/')).toEqual([{ skerry: 'changeRule', rule: fixed.rule }]);
  const body = JSON.parse(fixed.record) as object;
  expect((await region.call('PUT /v1/rules/protection/web', { body })).status).toBe(200);
  const listed = { rules: expect.arrayContaining([{ ...fixed.rule, name: 'web' }]) };
  expect((await region.call('GET /v1/rules')).body).toEqual(listed);
});
