/* Tokens and instances need no consistent read, so they work while partition 0 is halted (I35). */
import { plantBug, startVirtualCluster } from '@skerry/testing/internal';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { createToken } from '../testing/access.ts';
import { keys } from '../testing/rollout-scene.ts';
import { bindConfig } from './config.ts';
import { followPrefix } from './follow-prefix.ts';

const bootstrapToken = 'the-bootstrap-token-of-the-operator';
const timing = { tickMs: 250, heartbeatTicks: 1, electionTicksMin: 4, electionTicksMax: 8 };

test.for([1, 3])(
  'after a restart of %i halted nodes, tokens keep their rights, and new instances start and register later',
  async (nodes) => {
    const cluster = await startVirtualCluster({ regions: { north: nodes }, history: false, timing, bootstrapToken });
    onTestFinished(() => cluster.close());
    const accessToken = await createToken(cluster, [{ prefix: 'shop/', allow: ['read', 'watch', 'report'] }]);
    const operator = await cluster.connect('north', { accessToken: bootstrapToken });
    await operator.set('shop/limit', '5');
    const bug = plantBug(cluster, { kind: 'throw', key: 'other', value: 'poison' });
    const bad = operator.set('other', 'poison', { blocking: false, timeoutMs: 500 });
    expect(await cluster.finish(bad)).toMatchObject({ outcome: 'undecided' });
    // `restart` would wait for a leader.
    cluster.stop('north');
    for (const region of cluster.regions) for (const machine of region.machines.values()) region.start(machine);
    await cluster.advance(5_000);
    for (const { core } of cluster.regions[0]?.machines.values() ?? [])
      expect(core?.status.outOfService()).toMatchObject([{ kind: 'halted', partition: 0 }]);

    await expect(cluster.connect('north', { accessToken: `${accessToken.slice(0, -4)}AAAA` })).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
    });
    const db = await cluster.connect('north', { accessToken });
    const local = { consistent: false } as const;
    expect(await cluster.finish(db.get('shop/limit', local), 1_000)).toMatchObject({ value: '5', behind: true });
    expect((await cluster.finish(db.list('shop/', local), 1_000)).entries).toMatchObject([{ key: 'shop/limit' }]);
    await expect(cluster.finish(db.get('other', local))).rejects.toMatchObject({ code: 'FORBIDDEN' });
    await expect(cluster.finish(db.set('shop/limit', '6', local))).rejects.toMatchObject({ code: 'FORBIDDEN' });

    const schema = z.object({ limit: z.coerce.number() });
    const binding = bindConfig(db, { prefix: 'shop/', schema, rollout: { prefix: 'shop/', instance: 'binding' } });
    const config = await cluster.finish(binding, 1_000);
    expect(config.value).toEqual({ limit: 5 });
    const activated: number[] = [];
    const resolved: string[] = [];
    const follower = followPrefix(db, {
      onResolved: ({ message }) => resolved.push(message),
      prefix: 'shop/',
      instance: 'agent',
      maxUnavailable: 1,
      health: () => true,
      activate: ({ values }) => void activated.push(values.size),
    });
    onTestFinished(() => cluster.finish(Promise.all([config.close(), follower.close()])).then(() => {}));
    expect([await cluster.finish(follower.synced, 1_000), activated]).toEqual([null, [1]]);
    const reports = async (): Promise<number> =>
      (await cluster.finish(operator.list(keys.report(''), local))).entries.length;
    await cluster.advance(30_000);
    expect([await reports(), resolved]).toEqual([0, []]);

    bug.correct();
    await cluster.restart('north');
    await cluster.advance(30_000);
    expect([await reports(), config.problem, activated]).toEqual([2, null, [1]]);
    expect(resolved).toEqual(['north is up to date now']);
  },
);
