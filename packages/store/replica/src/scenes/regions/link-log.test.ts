import { regionId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

/** Two regions whose link has a log. `pulled` counts the entries that travel as frames instead. */
function linked(): { readonly world: RegionsWorld; readonly pulled: { count: number } } {
  const world = new RegionsWorld({ linkHasLog: true, nodes: [1, 1] });
  world.awaitLeaders();
  world.ask('r1', set('before', 'v'));
  world.until(() => world.isConverged(), 5_000, 'the regions to know each other');
  world.ask('r1', set('logged', 'v'));
  world.until(() => world.isConverged(), 5_000, 'the first batch');
  const pulled = { count: 0 };
  world.passes = (_from, _to, message) => {
    if (message.kind === 'entries') pulled.count += message.entries.length;
    return true;
  };
  return { world, pulled };
}

function logOfR1(world: RegionsWorld) {
  return [...world.logs].find(([, log]) => log[0]?.region === 'r1')!;
}

describe("I29: entries that the link's log carries", () => {
  it('are not pulled as well while their bytes arrive, but are pulled once that stops', () => {
    const { world, pulled } = linked();
    const far = world.world('r2');
    world.logsStall = true;
    world.ask('r1', set('k', 'v'));
    for (let step = 0; step < 20; step++) {
      far.linkEvent(far.names[0]!, (core, now) => core.receiving(regionId('r1'), now));
      world.run(300);
    }
    expect(pulled.count).toBe(0);
    world.until(() => world.isConverged(), 4_000, 'the pull');
    expect(pulled.count).toBe(1);
  });

  it('are not pulled as well when an outage ends, and the log resumes after the heartbeats', () => {
    const { world, pulled } = linked();
    world.logsStall = true;
    world.ask('r1', set('k', 'v'));
    world.run(400);
    world.cut('r1', 'r2');
    world.run(10_000);
    world.heal();
    world.logsStall = true;
    world.run(1_000);
    world.logsStall = false;
    world.until(() => world.isConverged());
    expect(pulled.count).toBe(0);
  });

  it('are not read while pulls pass a gap in the log, and are read again afterward', () => {
    const { world } = linked();
    const [name, { length }] = logOfR1(world);
    world.logsStall = true;
    for (const key of ['a', 'b']) {
      world.ask('r1', set(key, 'v'));
      world.run(50);
    }
    world.logs.set(name, logOfR1(world)[1].toSpliced(length, 1));
    world.logsStall = false;
    world.passes = (_from, _to, { kind }) => kind !== 'entries';
    world.until(() => world.subscriptionCount('r2') === 0, 3_000, 'the end of the subscription');
    world.passes = () => true;
    world.until(() => world.isConverged() && world.subscriptionCount('r2') === 1);
  });

  it('share batches when writes follow each other closely', () => {
    const { world } = linked();
    const before = logOfR1(world)[1].length;
    for (let i = 0; i < 50; i++) {
      world.call('r1', set(`k${i}`, 'v'));
      world.run(1);
    }
    world.until(() => world.isConverged());
    expect(logOfR1(world)[1].length - before).toBeLessThan(15);
  });
});
