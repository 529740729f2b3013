import { utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { rollback, type Operation, type RollbackRequest } from '@skerry/api';
import { registerFlags } from '@skerry/crdt';
import { revisionsFeature } from '../../state/upgrades/features.ts';
import { answerOf, changesOf, withHistory, type Ask } from '../../testing/history.ts';
import { keyNames, stateAt } from '../../testing/leases.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { set, type World } from '../../testing/world.ts';

const most = 2n ** 64n - 1n;
const value = utf8Encode('v');

function setFlags(keys: string | readonly string[], flags: bigint | string = most): Operation {
  const then = [keys].flat().map((key) => ({ kind: 'set', key, value, flags: String(flags) }) as const);
  return { kind: 'txn', compares: [], then, otherwise: [] };
}

const flagsAt = (world: World, node = 'n1'): bigint => registerFlags(stateAt(world, node).read('k')?.value ?? null);

function listed(ask: Ask): (string | undefined)[] {
  const page = ask({ kind: 'list', prefix: '', after: '', limit: 100, consistent: true, keysOnly: false });
  return answerOf(page, 'list').entries.map(({ flags }) => flags);
}

function started(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1], history: true, ...options });
  world.awaitLeaders();
  world.run(2_000);
  return world;
}

describe('the flags of a value, in one region', () => {
  it('are listed and recorded in the history, and a write without them resets them', () => {
    const { ask } = withHistory();
    ask(setFlags('k'));
    expect(listed(ask)).toEqual([String(most)]);
    ask(set('k', 'v'));
    expect(listed(ask)).toEqual([undefined]);
    expect(changesOf(ask, 'k').map(({ flags }) => flags)).toEqual([undefined, String(most)]);
  });

  it.each(['', '-1', '01', '1e3', String(most + 1n)])('cannot be %j', (flags) => {
    expect(withHistory().ask(setFlags('k', flags))).toMatchObject({ code: 'BAD_REQUEST' });
  });

  it('are written by a transaction over several partitions', () => {
    const { ask } = withHistory({ partitionCount: 4 });
    ask(setFlags(keyNames(8), 5n));
    expect(listed(ask)).toEqual(keyNames(8).map(() => '5'));
  });

  it('are recorded in the features of the stored state, even if history is disabled', () => {
    const { world, ask } = withHistory({ history: false });
    world.run(500);
    expect(stateAt(world).header.features).not.toContain(revisionsFeature);
    ask(setFlags('k'));
    expect(stateAt(world).header.features).toContain(revisionsFeature);
    world.run(500);
    world.crash('n1');
    world.start('n1');
    expect(flagsAt(world)).toBe(most);
  });

  it('reach a node by snapshot', () => {
    const { world, ask } = withHistory({ limits: { logKeepEntries: 4 } });
    world.run(500);
    world.crash('n3');
    expect(ask(setFlags('k'))).toMatchObject({ outcome: 'applied' });
    for (const key of keyNames(50)) ask(set(key, 'v'));
    world.run(1_000);
    world.start('n3');
    world.until(() => flagsAt(world, 'n3') === most);
    expect(world.core(world.awaitLeader()).replicasForTests[0]?.nodeContext.counters.snapshotBytesSent).toBeGreaterThan(
      0,
    );
  });

  it.each<Partial<RollbackRequest>>([{}, { revision: 2 }, { revision: 2, prefix: true }])(
    'are restored by a rollback with %o, although the value is the same',
    async (past) => {
      const { world, ask } = withHistory();
      ask(setFlags('k'));
      ask(setFlags('k', 1n));
      const limits = { txnOperationsMax: 128, frameBytesMax: 1e6, listLimitMax: 100 };
      await rollback((operation) => Promise.resolve(ask(operation)), { key: 'k', prefix: false, limits, ...past });
      expect(flagsAt(world)).toBe(most);
    },
  );
});

describe('the flags of a value, across regions', () => {
  it.each(['the log', 'anti-entropy'])('arrive by %s', (way) => {
    const world = started({ nodes: [1, 1], joined: way === 'the log' ? 2 : 1 });
    expect(world.ask('r1', setFlags('k'))).toMatchObject({ outcome: 'applied' });
    if (way === 'anti-entropy') {
      world.ask('r1', { kind: 'addRegion', region: world.regions[1]!, urls: ['ws://r2'] });
      world.ask('r2', { kind: 'addRegion', region: world.regions[0]!, urls: ['ws://r1'] });
    }
    world.until(() => flagsAt(world.world('r2')) === most);
  });

  it('stay with the value that wins a conflict', () => {
    const world = started();
    world.cut('r1', 'r2');
    world.ask('r1', setFlags('k', 1n));
    world.run(100);
    world.ask('r2', setFlags('k', 2n));
    world.heal();
    world.until(() => world.isConverged());
    expect(world.regions.map((region) => flagsAt(world.world(region)))).toEqual([2n, 2n]);
  });
});
