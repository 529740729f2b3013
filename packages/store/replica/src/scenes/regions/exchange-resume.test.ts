import { partitionId, type RegionId } from '@skerry/base';
import type { Operation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { isProbe } from '../../regions/anti-entropy/requests.ts';
import { encodeLinkFrame, type LinkMessage } from '../../regions/frames/link-message.ts';
import { connectOnly, del, evict, hasRecord, header, started } from '../../testing/evictions.ts';
import type { RegionsOptions, RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

/* In these tests, r2 has been offline for longer than r1 retains its log, and its anti-entropy run is interrupted. */

const start = (count: number, options: RegionsOptions = {}): RegionsWorld =>
  started(count, { limits: { regionLogBytesMax: 4_000 }, ...options });

const keysOf = (prefix: string, count: number, bytes = 200): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${String(at).padStart(4, '0')}`.padEnd(bytes, '.'));

/** A log is trimmed in whole batches, so the calls form several. */
function writeAll(world: RegionsWorld, region: string, operations: readonly Operation[]): void {
  const size = Math.ceil(operations.length / 10);
  for (let at = 0; at < operations.length; at += size)
    for (const call of operations.slice(at, at + size).map((one) => world.call(region, one))) world.settle(call);
}

/** Writes enough to make the region trim its log. By default, the keys fit into one page. */
function writeMuch(world: RegionsWorld, region: string, keys = keysOf(`m-${region}-`, 30)): void {
  writeAll(
    world,
    region,
    keys.map((key) => set(key, 'v')),
  );
  world.run(1_200);
}

function createAndDelete(world: RegionsWorld, keys: readonly string[]): void {
  writeAll(world, 'r1', [...keys.map((key) => set(key, 'v')), ...keys.map((key) => del(key))]);
  world.run(1_200);
}

function hasLogOf(world: RegionsWorld, region: string): boolean {
  const { origin, origins } = header(world, region);
  return header(world, 'r2').origins.get(origin)?.applied === origins.get(origin)?.applied;
}

function catchUp(world: RegionsWorld, region = 'r1'): void {
  world.until(() => hasLogOf(world, region), 15_000, `r2 has the state of ${region}`);
}

/** Collects r2's requests to r1, without the probes. */
function recordRequests(world: RegionsWorld): LinkMessage[] {
  const requests: LinkMessage[] = [];
  world.passes = (from, to, message) => {
    const isRequest = /^(digests|keys|values)Ask$/.test(message.kind);
    if (from === 'r2' && to === 'r1' && (isRequest || (message.kind === 'purgesAsk' && !isProbe(message))))
      requests.push(message);
    return true;
  };
  return requests;
}

const countOf = (messages: readonly LinkMessage[], kind: LinkMessage['kind']): number =>
  messages.filter((message) => message.kind === kind).length;

/** Connects r2 to r1 until it sends a request that `isLast` matches, which is lost with the link. */
function interruptAt(world: RegionsWorld, isLast: (message: LinkMessage) => boolean): void {
  let isReached = false;
  world.passes = (from, _, message) => from !== 'r2' || !(isReached ||= isLast(message));
  connectOnly(world, 'r1r2');
  world.until(() => isReached, 15_000, 'the request');
  connectOnly(world);
  world.passes = () => true;
}

const asksForKeys = ({ kind }: LinkMessage): boolean => kind === 'keysAsk';
const asksForValues = ({ kind }: LinkMessage): boolean => kind === 'valuesAsk';

describe('I29: anti-entropy', () => {
  /** Returns the bytes that both regions send until r2 has caught up, if `interrupt` follows each 400 kB. */
  function bytesToCatchUp(interrupt?: (world: RegionsWorld, count: number) => void): number {
    const world = start(2);
    const sentBytes = (): number => [...world.sent.values()].reduce((sum, { bytes }) => sum + bytes, 0);
    world.cut('r1', 'r2');
    createAndDelete(world, keysOf('k', 400, 1_000));
    const before = sentBytes();
    for (let count = 0; !hasLogOf(world, 'r1'); count++) {
      expect(count).toBeLessThan(8);
      const limit = interrupt === undefined ? Infinity : sentBytes() + 400_000;
      world.heal();
      world.until(() => hasLogOf(world, 'r1') || sentBytes() > limit);
      interrupt?.(world, count);
    }
    return sentBytes() - before;
  }

  it('is reported as one catch-up across an interruption, and then as completed', () => {
    const world = start(2);
    const r2 = world.world('r2');
    const catchUps = () => r2.core(r2.leader()!).status.catchUps();
    world.cut('r1', 'r2');
    writeMuch(world, 'r1');
    expect(catchUps()).toEqual([]);
    interruptAt(world, asksForValues);
    world.run(3_000);
    const [open] = catchUps();
    expect(open).toMatchObject({ partition: 0, region: 'r1', isCompleted: false });
    expect(open!.elapsedMs).toBeGreaterThan(2_500);
    world.heal();
    catchUp(world);
    expect(catchUps()).toMatchObject([{ startedMs: open!.startedMs, mergedCount: 30, isCompleted: true }]);
  });

  it('needs little more data over a link that breaks repeatedly, or after a restart of the other region', () => {
    const unbroken = bytesToCatchUp();
    // Each key crosses the link three times: in the listing, in the request and with its tombstone.
    expect(unbroken / (3 * 400 * 1_000)).toBeLessThan(1.25);
    const broken = bytesToCatchUp((world, count) => {
      if (count !== 1) return world.cut('r1', 'r2');
      world.blackhole('r1', 'r2');
      world.blackhole('r2', 'r1');
      world.run(22_000);
    });
    expect(broken / unbroken).toBeLessThan(1.5);
    const restarted = bytesToCatchUp((world, count) => {
      if (count !== 1) return;
      world.cut('r1', 'r2');
      world.stopRegion('r1');
      world.startRegion('r1');
    });
    expect(restarted / unbroken).toBeLessThan(1.5);
  });

  it('delivers a value of 500 kB although no connection lasts for a whole page', () => {
    const world = start(2);
    world.cut('r1', 'r2');
    world.setLine('r1', 'r2', { kbitPerSecond: 1_000, roundTripMs: 100 });
    world.ask('r1', set('large', 'x'.repeat(500_000)));
    writeMuch(world, 'r1');
    const requests = recordRequests(world);
    for (let count = 0; !hasLogOf(world, 'r1'); count++) {
      expect(count).toBeLessThan(6);
      world.heal();
      world.run(2_500);
      world.cut('r1', 'r2');
    }
    expect(countOf(requests, 'digestsAsk')).toBe(1);
    expect(world.sent.get('r1' as RegionId)?.bytes).toBeLessThan(1_000_000);
  });

  it('repeats no request whose response is only late', () => {
    const world = start(2, { timing: { linkRetryMs: 200 } });
    world.cut('r1', 'r2');
    writeMuch(world, 'r1');
    world.setLine('r1', 'r2', { kbitPerSecond: 512, roundTripMs: 700 });
    const requests = recordRequests(world);
    world.heal();
    catchUp(world);
    expect(requests.map(({ kind }) => kind)).toEqual(['digestsAsk', 'purgesAsk', 'keysAsk', 'valuesAsk']);
  });

  it('lets the logs and the anti-entropy of other regions proceed while it is suspended, and then resumes', () => {
    const world = start(3);
    connectOnly(world, 'r1r3');
    world.ask('r3', set('short', 'v'));
    writeMuch(world, 'r1');
    connectOnly(world);
    writeMuch(world, 'r1', keysOf('only-r1-', 30));
    interruptAt(world, asksForValues);
    const requests = recordRequests(world);
    connectOnly(world, 'r2r3');
    world.until(() => hasLogOf(world, 'r3'), 2_500, "r2 has r3's log");
    world.until(() => hasRecord(world, 'r2', keysOf('m-r1-', 1)[0] as string), 10_000, 'r2 has the state of r3');
    connectOnly(world, 'r1r2');
    catchUp(world);
    expect(requests[0]?.kind).toBe('valuesAsk');
  });

  it('starts again after an interruption if the pages do not show that nothing has changed', () => {
    const world = start(2);
    world.cut('r1', 'r2');
    createAndDelete(world, ['by-r1', ...keysOf('k', 30)]);
    interruptAt(world, asksForKeys);
    const requests = recordRequests(world);
    const record = world.passes;
    world.passes = (from, to, message, partition) => {
      if (message.kind !== 'keys' && message.kind !== 'values') return record(from, to, message, partition);
      const frame = encodeLinkFrame(partitionId(0), { ...message, fields: { release: 5 } });
      world.world(to).linkEvent('n1', (core, now) => core.receiveFrame(from, frame, now));
      return false;
    };
    world.heal();
    catchUp(world);
    expect([countOf(requests, 'digestsAsk'), valueOf(world.ask('r2', get('by-r1')))]).toEqual([1, null]);
  });
});

describe('when r2 adopts the positions of a resumed anti-entropy run', () => {
  /** Resumes the run, and returns the value of `key` before any later run could repair it. */
  function valueAfterResuming(world: RegionsWorld, key: string): string | null {
    world.passes = (_from, _to, { kind }) => kind !== 'digestsAsk';
    connectOnly(world, 'r1r2');
    catchUp(world);
    return valueOf(world.ask('r2', get(key)));
  }

  it('I11: it has dropped a key whose tombstone r1 collected during the interruption', () => {
    const world = start(2);
    world.cut('r1', 'r2');
    world.ask('r1', del('by-r1'));
    writeMuch(world, 'r1');
    interruptAt(world, asksForKeys);
    evict(world, 'r1', 'r2');
    world.until(() => !hasRecord(world, 'r1', 'by-r1'), 10_000, 'r1 has collected the tombstone');
    expect(valueAfterResuming(world, 'by-r1')).toBeNull();
  });

  it.each([
    ['its log', 0],
    ['anti-entropy', 30],
  ])('I11: it has dropped a key that r1 had deleted, and that r3 sent by %s during the interruption', (_, count) => {
    const world = start(3);
    connectOnly(world, 'r1r3');
    world.ask('r3', set('gone', 'v'));
    writeMuch(world, 'r3', keysOf('m-r3-', count));
    connectOnly(world);
    evict(world, 'r1', 'r2', 'r3');
    world.ask('r1', del('gone'));
    writeMuch(world, 'r1');
    world.until(() => !hasRecord(world, 'r1', 'gone'), 10_000, 'r1 has collected the tombstone');
    interruptAt(world, asksForValues);
    connectOnly(world, 'r2r3');
    world.until(() => hasRecord(world, 'r2', 'gone'), 15_000, 'r2 has the key');
    expect(valueAfterResuming(world, 'gone')).toBeNull();
  });

  it.each([
    ['restored without the flag', undefined],
    ['restored with the flag', 9_001],
  ])('I9: it has every write of an r1 that was %s, and has passed its earlier position', (_, restoredAs) => {
    const world = start(2);
    world.cut('r1', 'r2');
    const backup = world.world('r1').backup('n1');
    writeMuch(world, 'r1', keysOf('lost-', 30));
    interruptAt(world, asksForValues);
    world.stopRegion('r1');
    world.world('r1').restore('n1', backup);
    world.world('r1').start('n1', restoredAs === undefined ? {} : { restoredAs });
    world.awaitLeaders();
    world.run(500);
    const keys = keysOf('a-', 31);
    writeMuch(world, 'r1', keys);
    const lostLog = header(world, 'r2').regions.get('r1' as RegionId)?.report?.origin;
    const position = (): number | undefined => header(world, 'r2').origins.get(lostLog!)?.applied;
    const before = position();
    world.heal();
    world.until(() => position() !== before || hasLogOf(world, 'r1'), 15_000, 'r2 has adopted positions');
    expect(keys.filter((key) => !hasRecord(world, 'r2', key))).toEqual([]);
  });
});
