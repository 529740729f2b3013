import { utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { handshakeFeatures, releaseField } from '../messages/announcement.ts';
import { encodeKeyRecord } from '../state/values/key-record.ts';
import { filled, goes, isSplit, split } from '../testing/splits.ts';
import { set, World } from '../testing/world.ts';

const stopped = (world: World): string[] =>
  world.names.flatMap((name) =>
    world
      .core(name)
      .status.outOfService()
      .map(({ kind, partition }) => `${name} ${partition} ${kind}`),
  );

/** Changes a stored record of a stopped node, with a valid checksum, as a bug in an earlier release might have. */
function restartWith(world: World, name: string, change: { readonly key: string; readonly value: Uint8Array }): void {
  world.run(250);
  world.crash(name);
  world.restore(name, [...world.backup(name), change]);
  world.start(name);
  world.run(100);
}

/** Skips to the next reports, and lets the replicas respond to them. */
function exchangeHashes(world: World): void {
  world.skip(10_000);
  world.run(300);
}

function wrongRecord(world: World, key: string): { key: string; value: Uint8Array } {
  const { state } = world.core('n2').replicasForTests[0]!;
  const record = state.read(key)!;
  const parts = record.value.parts.map((part) => ({ ...part, value: utf8Encode('wrong') }));
  return { key: state.keys.user(key), value: encodeKeyRecord({ ...record, value: { parts } as typeof record.value }) };
}

describe('I36: the scrub', () => {
  it('finds a value that differed before the start, and both halves of a split stay stopped', () => {
    const world = filled();
    restartWith(world, 'n2', wrongRecord(world, goes));
    exchangeHashes(world);
    world.awaitLeader();
    split(world, 2);
    world.until(() => isSplit(world, 2));
    expect(stopped(world)).toEqual(['n2 0 diverged', 'n2 1 diverged']);
  });

  it('raises an alert for a record other than a value, for which the other replicas scrub too', () => {
    const world = filled();
    const { keys } = world.core('n2').replicasForTests[0]!.state;
    restartWith(world, 'n2', { key: keys.leaseKey('none', 'k0'), value: new Uint8Array() });
    // A scrub of the records waits for the log to rest.
    for (let round = 0; round < 3; round++) exchangeHashes(world);
    expect(world.core('n1').status.mismatches()).toMatchObject([{ kind: 'replicas', peers: ['n2'] }]);
    expect(stopped(world)).toEqual([]);
  });

  it('only raises an alert while a replica runs another release', () => {
    const later = [...handshakeFeatures.filter((word) => word !== releaseField), 'release=0.99'];
    const world = filled({ featuresOf: (name) => (name === 'n3' ? later : handshakeFeatures) });
    restartWith(world, 'n2', wrongRecord(world, goes));
    for (let round = 0; round < 2; round++) exchangeHashes(world);
    expect(world.core('n2').status.mismatches()).toMatchObject([{ kind: 'replicas', peers: { length: 2 } }]);
    expect(stopped(world)).toEqual([]);
  });

  it('lets a stopped replica lead again as the sole survivor', () => {
    const world = filled();
    restartWith(world, 'n2', wrongRecord(world, goes));
    exchangeHashes(world);
    expect(stopped(world)).toEqual(['n2 0 diverged']);
    for (const name of world.names) world.crash(name);
    world.start('n2', { alone: true });
    expect(world.awaitLeader()).toBe('n2');
  });
});

it('an idle region sends no hashes once its replicas have compared them', () => {
  const world = new World();
  world.awaitLeader();
  world.settle(world.call('n1', set('a', '1')));
  let reportCount = 0;
  world.passes = (_from, _to, message) => {
    if (message.kind === 'times' && message.hashes !== undefined) reportCount++;
    return true;
  };
  exchangeHashes(world);
  expect(reportCount).toBeGreaterThan(0);
  const appliedIndex = (): number | undefined => world.core('n1').status.node().partitions[0]?.applied;
  const before = appliedIndex();
  for (let round = 0; round < 7; round++) {
    reportCount = 0;
    exchangeHashes(world);
  }
  expect(appliedIndex()).toBe(before);
  expect(reportCount).toBe(0);
});
