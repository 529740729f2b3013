import { utf8Encode } from '@skerry/base';
import { followPrefix } from '@skerry/config';
import { apply, plan, promoteRollout, startRollout, undoRollout, type Plan } from '@skerry/delivery';
import { startWallMs } from '@skerry/testing/internal';
import { expect, it } from 'vitest';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

const prefix = 'app/';
const settings = {
  stages: [{ count: 1 }],
  bakeMs: 100,
  deadlineMs: 2_000,
  tolerate: { count: 0 },
  hasGate: false,
  hold: false,
};

it('an undo after a later apply is refused, unless it names its rollout', async () => {
  const cluster = new ScriptedCluster(1, { timing: { tickMs: 20 }, isNew: true });
  const [db] = await cluster.clients([1]);
  const options = { wallClock: () => startWallMs + Math.round(cluster.nowMs) };
  const planOf = (files: Record<string, string>): Promise<Plan> =>
    cluster.finish(
      plan(db, new Map(Object.entries(files).map(([name, text]) => [name, utf8Encode(text)])), { prefix }),
    );

  await cluster.finish(apply(db, await planOf({ a: 'old' }), options));
  followPrefix(db, { prefix, instance: 'web-1', health: () => true, activate: () => {} });
  await cluster.run(2_000);
  const id = await cluster.finish(startRollout(db, await planOf({ a: 'new' }), { ...options, settings }));
  await cluster.finish(promoteRollout(db, prefix, { ...options, force: true }));
  await cluster.finish(apply(db, await planOf({ a: 'new', b: 'later' }), options));

  await expect(cluster.finish(undoRollout(db, prefix, options))).rejects.toMatchObject({ reason: 'later-apply' });
  await cluster.finish(undoRollout(db, prefix, { ...options, id }));
  expect(await cluster.finish(db.get(`${prefix}a`))).toMatchObject({ value: 'old' });
});
