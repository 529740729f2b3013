import { utf8Decode } from '@skerry/base';
import type { Client, WholeWatchOptions } from '@skerry/client';
import { followPrefix } from '@skerry/config';
import { describe, expect, it } from 'vitest';
import { loseDisks } from './faults/lost-disks.ts';
import { ScriptedCluster } from './testing/scripted-cluster.ts';

function twoRegions(): ScriptedCluster {
  return new ScriptedCluster(2, { isNew: true, timing: { tickMs: 50, globalLockTtlMsMax: 100 } });
}

/** Rebuilds one region after the other. No data is lost, but every log that existed before is retired. */
async function rebuildInTurn(cluster: ScriptedCluster): Promise<void> {
  const { worlds } = cluster.system;
  const reportedLogs = (): number[] =>
    worlds
      .flatMap(({ machines }) => [...machines.values()])
      .flatMap(({ core }) => core?.status.seen().partitions ?? [])
      .flatMap(({ positions }) => positions.map(({ origin }) => origin));
  const earlier = new Set(reportedLogs());
  for (const world of worlds) {
    await cluster.run(1_000);
    loseDisks(world, null);
    for (const machine of world.machines.values()) world.start(machine);
    await cluster.run(12_000);
  }
  expect(reportedLogs().filter((log) => earlier.has(log))).toEqual([]);
}

/** The coverage of a whole watch's first state, and the watch's token after it. */
async function firstState(db: Client, target: string, options: WholeWatchOptions) {
  const watch = db.watchWhole([target], options);
  for await (const { coverage } of watch) return { coverage, token: watch.token };
  throw new Error('the watch ended without a state');
}

describe('a cluster that has retired every log of a session token', () => {
  it('gives a whole watch a complete state, and an instance the new values without a reset', async () => {
    const cluster = twoRegions();
    const [reader] = await cluster.clients([1]);
    await cluster.finish(reader.set('app/a', 'old'));
    const [values, problems]: [string[], string[]] = [[], []];
    followPrefix(reader, {
      prefix: 'app/',
      instance: 'one',
      activate: (version) =>
        void values.push(...Array.from(version.values.values(), (value) => utf8Decode(value) ?? '')),
      onProblem: ({ kind }) => problems.push(kind),
    });
    const { token } = await cluster.finish(firstState(reader, 'app/', { prefix: true }));
    await cluster.run(1_000);
    const reconnect = cluster.disconnect(reader);
    await rebuildInTurn(cluster);

    const [writer] = await cluster.clients([1]);
    await cluster.finish(writer.set('app/a', 'new'));
    reconnect();
    await cluster.run(15_000);
    expect.soft(values).toEqual(['old', 'new']);
    expect.soft(problems.filter((kind) => kind === 'reset' || kind === 'behind')).toEqual([]);
    for (const [target, prefix] of [
      ['app/', true],
      ['app/a', false],
      ['app/b', false],
    ] as const) {
      const { coverage } = await cluster.finish(firstState(writer, target, { prefix, tokens: [token] }));
      expect.soft(coverage, target).toBe('complete');
    }
  });

  it('does not mark the changes of a watch that starts from now as behind', async () => {
    const cluster = twoRegions();
    const [earlier] = await cluster.clients([1]);
    await cluster.finish(earlier.set('app/a', 'old'));
    const token = earlier.token();
    await cluster.finish(earlier.close());
    await rebuildInTurn(cluster);

    const [reader] = await cluster.clients([1], { token });
    const marks: (true | undefined)[] = [];
    const reading = (async () => {
      for await (const { events, behind } of reader.watch('app/', { prefix: true, fromNow: true })) {
        marks.push(behind);
        if (events.length > 0) return;
      }
    })();
    await cluster.run(500);
    await cluster.finish(Promise.all([reader.set('app/a', 'new'), reading]));
    expect(new Set(marks)).toEqual(new Set([undefined]));
  });
});
