import type { Operation } from '@skerry/api';
import { regionId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { connectOnly, del, hasRecord, healed, started } from '../testing/evictions.ts';
import {
  beginWrite,
  catchUpR2,
  decideUnheard,
  globalStateOf,
  isLogOf,
  isolate,
  leaveR2Behind,
  markOf,
  mayDecide,
  outcomeOf,
  partitionOf,
  readLocally,
  startedWithHolder,
  unscoped,
  writeGlobally,
} from '../testing/global.ts';
import { answerOf } from '../testing/history.ts';
import { RegionsWorld } from '../testing/regions-world.ts';
import { goes, isSplit, manyKeys, stays } from '../testing/splits.ts';
import { get, set, swap, valueOf, versionIn } from '../testing/world.ts';
import { lockRecordKey } from './lock-records.ts';

/* The steps of a global lock (I20), by the histories 9 and 10 of the design. The holders are called by their values. */

const ttlMs = 2_000;
const yearMs = 365 * 86_400_000;
const step = (write: Operation): Operation => unscoped({ ...write, lockTtlMs: ttlMs } as Operation);
const acquire = (holder: string, key = 'k'): Operation => step(swap(key, holder, null));
const renew = (holder: string, key = 'k'): Operation => step(swap(key, holder, holder));
const release = (holder: string): Operation => step(swap('k', null, holder));

/** Acquires the lock, and returns its token. */
function hold(world: RegionsWorld, region: string, operation: Operation): string {
  const write = beginWrite(world, region, operation);
  expect(write.settle(30_000)).toBe('applied');
  return versionIn(write.answer!);
}

function restart(world: RegionsWorld, regions: readonly string[] = world.regions): void {
  for (const region of regions) world.stopRegion(region);
  for (const region of regions) world.startRegion(region);
}

/** Forces the voters to be r1 and r2, which begins a new era. */
function changeEra(world: RegionsWorld): void {
  const { era } = markOf(world, 'r1');
  world.ask('r1', { kind: 'forceVoters', region: regionId('r3'), voting: false });
  world.until(() => markOf(world, 'r2').era !== era);
}

function moveClocksApart(world: RegionsWorld): void {
  world.world('r1').setClock('n1', yearMs);
  world.world('r3').setClock('n1', -yearMs);
}

describe('a global lock', () => {
  it('is renewed without a new version, refuses others, and gives a higher token after its release', () => {
    const world = startedWithHolder(3);
    const token = hold(world, 'r2', acquire('a'));
    for (let count = 0; count < 3; count++) {
      world.run(ttlMs / 2);
      expect([hold(world, 'r2', renew('a')), versionIn(world.ask('r3', get('k')))]).toEqual([token, token]);
    }
    const others = [acquire('b'), renew('b'), release('b')];
    expect(others.map((one) => writeGlobally(world, 'r3', one))).toEqual(['refused', 'refused', 'refused']);
    expect(writeGlobally(world, 'r2', release('a'))).toBe('applied');
    expect(hold(world, 'r3', acquire('b')) > token).toBe(true);
  });

  it('ends one TTL after its last renewal, and leaves nothing after the retention', () => {
    const world = startedWithHolder(3, { timing: { tombstoneKeepMs: 100, sessionIdleMs: 2_400 } });
    hold(world, 'r2', acquire('a'));
    world.run(ttlMs - 100);
    expect(readLocally(world, 'r3')).toBe('a');
    world.until(() => readLocally(world, 'r3') === null, 700);
    expect(writeGlobally(world, 'r2', renew('a'))).toBe('refused');
    const isClean = (region: string): boolean =>
      !hasRecord(world, region, 'k') &&
      !hasRecord(world, region, lockRecordKey('k')) &&
      globalStateOf(world, region).outcomes.bytes === 0;
    world.until(() => world.regions.every(isClean));
  });

  it('is not ended early by clocks that are a year apart', () => {
    const world = startedWithHolder(3);
    hold(world, 'r2', acquire('a'));
    moveClocksApart(world);
    world.run(ttlMs - 500);
    expect([writeGlobally(world, 'r2', acquire('b')), writeGlobally(world, 'r2', renew('a'))]).toEqual([
      'refused',
      'applied',
    ]);
  });

  it('survives a deletion that a region has requested before it learned of a renewal', () => {
    const world = startedWithHolder(3);
    hold(world, 'r2', acquire('a'));
    world.until(() => world.isConverged());
    world.passes = (_, to, message) => to !== 'r3' || message.kind !== 'entries';
    for (let count = 0; count < 3; count++) {
      world.run(ttlMs / 2);
      hold(world, 'r2', renew('a'));
    }
    expect(writeGlobally(world, 'r1', acquire('b'))).toBe('refused');
  });

  it('survives a deletion in the batch of its renewal', () => {
    const world = startedWithHolder(3);
    hold(world, 'r1', acquire('a'));
    // An open proposal keeps the holder from evaluating, until both requests are in its queue.
    world.passes = (_, __, message) => !mayDecide(message);
    world.run(ttlMs - 300);
    beginWrite(world, 'r1', set('other', 'v'));
    world.run(100);
    const renewal = beginWrite(world, 'r1', renew('a'));
    world.run(400);
    world.passes = () => true;
    expect([renewal.settle(), writeGlobally(world, 'r1', acquire('b'))]).toEqual(['applied', 'refused']);
  });

  it.each(['the leaders restart', 'the era changes'])('lasts a whole TTL after %s, and then ends', (event) => {
    const world = startedWithHolder(3);
    const token = hold(world, 'r2', acquire('a'));
    world.until(() => world.isConverged());
    if (event === 'the era changes') changeEra(world);
    else restart(world);
    world.run(500);
    expect(hold(world, 'r2', renew('a'))).toBe(token);
    world.run(ttlMs - 300);
    expect(readLocally(world, 'r3')).toBe('a');
    world.until(() => readLocally(world, 'r3') === null);
    expect(hold(world, 'r3', acquire('b')) > token).toBe(true);
  });

  it('ends a whole TTL after the leaders restart, although it is never renewed', () => {
    const world = startedWithHolder(3);
    hold(world, 'r2', acquire('a'));
    world.until(() => world.isConverged());
    world.run(ttlMs / 2);
    restart(world);
    world.run(ttlMs - 300);
    expect(readLocally(world, 'r3')).toBe('a');
    world.until(() => readLocally(world, 'r3') === null, ttlMs);
    expect(writeGlobally(world, 'r3', acquire('b'))).toBe('applied');
  });

  it.each<[string, (world: RegionsWorld) => void]>([
    ["the holder's region restarts", (world) => restart(world, ['r1'])],
    ['the era changes', changeEra],
    ['the clocks move a year apart', moveClocksApart],
  ])('is either renewed or free for a rival, if %s while a renewal races its deletion', (_, disturb) => {
    const outcomes = [-300, 300].map((lateMs) => {
      const world = startedWithHolder(3);
      hold(world, 'r2', acquire('a'));
      // Without the reports, no exchange ends, so both requests are still undecided at the event.
      world.passes = (_from, _to, message) => !mayDecide(message);
      world.run(ttlMs + lateMs);
      const renewal = beginWrite(world, 'r2', renew('a'));
      world.run(400);
      world.passes = () => true;
      disturb(world);
      return `${renewal.settle()}, ${writeGlobally(world, 'r2', acquire('b'))}`;
    });
    expect(outcomes).toEqual(['applied, refused', 'refused, applied']);
  });

  it('ends in a region that has it only by anti-entropy', () => {
    const world = startedWithHolder(3);
    leaveR2Behind(world, () => hold(world, 'r1', { ...acquire('a'), lockTtlMs: 8_000 } as Operation));
    catchUpR2(world);
    world.stopRegion('r1');
    connectOnly(world, 'r2r3');
    expect(writeGlobally(world, 'r2', acquire('b'))).toBe('refused');
    world.until(() => readLocally(world, 'r2') === null);
  });

  it('has one holder in a region that gets a renewal before its create', () => {
    const world = startedWithHolder(3);
    world.passes = (_, to, message) => to !== 'r3' || !isLogOf('r1', message);
    hold(world, 'r1', acquire('a'));
    world.cut('r1', 'r2');
    world.stopRegion('r1');
    const renewal = beginWrite(world, 'r2', renew('a'));
    world.run(300);
    world.passes = () => true;
    expect([renewal.settle(), writeGlobally(world, 'r3', acquire('b'))]).toEqual(['applied', 'refused']);
  });

  it('is not extended by the retry of a renewal whose response was delayed', () => {
    const world = startedWithHolder(3);
    hold(world, 'r2', acquire('a'));
    const renewal = decideUnheard(world, 'r2', renew('a'));
    world.until(() => readLocally(world, 'r3') === null);
    hold(world, 'r3', acquire('b'));
    world.passes = () => true;
    expect([renewal.settle(), renewal.retry('r3').settle(), readLocally(world, 'r3')]).toEqual([
      'applied',
      'applied',
      'b',
    ]);
  });

  it.each(['deletes the key', 'takes and releases the name'])(
    'is taken from its holder, but not freed, if a cut-off region %s',
    (action) => {
      const world = startedWithHolder(3);
      if (action !== 'deletes the key') isolate(world, 'r3');
      const token = hold(world, 'r2', acquire('a'));
      world.run(100);
      isolate(world, 'r3');
      if (action !== 'deletes the key') expect(outcomeOf(world.ask('r3', swap('k', 'c', null)))).toBe('applied');
      world.ask('r3', del('k'));
      world.heal();
      world.until(() => readLocally(world, 'r1') === null, 1_500);
      const rival = beginWrite(world, 'r1', acquire('b'));
      expect([rival.settle(), valueOf(rival.answer), writeGlobally(world, 'r2', renew('a'))]).toEqual([
        'refused',
        'a',
        'refused',
      ]);
      writeGlobally(world, 'r2', release('a'));
      expect(hold(world, 'r1', acquire('b')) > token).toBe(true);
    },
  );

  it('leaves a value that has replaced its own when it ends', () => {
    const world = startedWithHolder(3);
    hold(world, 'r2', acquire('a'));
    world.ask('r2', set('k', 'other'));
    world.run(ttlMs + 1_000);
    expect([readLocally(world, 'r1', lockRecordKey('k')), readLocally(world, 'r1')]).toEqual([null, 'other']);
  });

  it('keeps its record in the partition of its key through a split', () => {
    const world = startedWithHolder(3);
    const keys = [stays, goes, ...manyKeys.slice(20, 26)];
    for (const key of keys) hold(world, 'r2', { ...acquire('a', key), lockTtlMs: 60_000 } as Operation);
    for (const region of world.regions)
      world.ask(region, { kind: 'splitPartitions', count: 2 }, { client: 'operator' });
    world.until(() => world.regions.every((region) => isSplit(world.world(region), 2)));
    expect(keys.map((key) => writeGlobally(world, 'r3', renew('a', key)))).toEqual(keys.map(() => 'applied'));
  });

  it('gets a token above the versions in all partitions, from which the tokens of 0.8 came', () => {
    const world = startedWithHolder(3, { partitionCount: 8 });
    world.world('r3').setClock('n1', 5_000);
    const vote = versionIn(world.ask('r3', set(stays, 'vote')));
    world.world('r3').setClock('n1', 0);
    world.until(() => hasRecord(world, 'r2', stays));
    expect(hold(world, 'r2', acquire('a', goes)) > vote).toBe(true);
  });
});

describe('an upgrade from 0.8', () => {
  const ofOldClient = { mayVoteForLock: true } as object;
  const voteKey = 'skerry/lock/l@global/vote/r1/1';

  it('allows the votes of the old lock until it is finalized, and the new lock one TTL later', () => {
    const world = started(3, { upgraded: ['r1', 'r2', 'r3'], timing: { globalLockTtlMsMax: 3_000 } });
    const mayVote = (): boolean => answerOf(world.ask('r1', { kind: 'voters' }, ofOldClient), 'voters').mayVote;
    world.until(mayVote);
    expect([writeGlobally(world, 'r2', acquire('a')), outcomeOf(world.ask('r1', get(voteKey), ofOldClient))]).toEqual([
      'UPGRADE_FIRST',
      'none',
    ]);
    world.run(1_500);
    world.ask('r1', { kind: 'finalizeUpgrade' }, { client: 'operator' });
    world.until(() => world.regions.every((region) => partitionOf(world, region).header.clusterVersion.release === 9));
    const claim = beginWrite(world, 'r2', acquire('a'));
    expect(mayVote()).toBe(false);
    expect(world.ask('r1', get(voteKey), ofOldClient)).toMatchObject({
      detail: expect.stringContaining('upgrade the client'),
    });
    world.run(2_800);
    expect([claim.answer, claim.settle()]).toEqual([undefined, 'applied']);
    healed(world);
  });

  it('grants a lock in the upgraded region after a new region has joined it', () => {
    const timing = { globalLockTtlMsMax: 1_000 };
    const world = new RegionsWorld({ nodes: [1, 1], joined: 0, upgraded: ['r1'], timing });
    world.ask('r1', set('other', 'v'));
    world.run(1_500);
    world.ask('r1', { kind: 'finalizeUpgrade' }, { client: 'operator' });
    world.until(() => partitionOf(world, 'r1').header.clusterVersion.release === 9);
    world.ask('r1', { kind: 'addRegion', region: regionId('r2'), urls: ['ws://r2:1'] });
    world.ask('r2', { kind: 'addRegion', region: regionId('r1'), urls: ['ws://r1:1'] });
    expect([writeGlobally(world, 'r2', acquire('b', 'j')), writeGlobally(world, 'r1', acquire('a'))]).toEqual([
      'applied',
      'applied',
    ]);
  });
});
