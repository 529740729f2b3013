import { describe, expect, test } from 'vitest';
import { clusterWith, type Faults } from '../testing/faults.ts';
import { nodesOf, type Shape, statusOf } from '../testing/statuses.ts';
import type { NodeStatus, RegionStatus } from '../status.ts';
import { diagnose } from './diagnose.ts';
import type { Finding } from './finding.ts';

const three = { a: 3, b: 3, c: 3 };
const regionB = ['b-1', 'b-2', 'b-3'];
const oneNats = { a: 'nats://x', b: 'nats://x', c: 'nats://x' };
const ownNats = { a: 'nats://a', b: 'nats://b', c: 'nats://c' };

const titles = (faults: Faults, shape: Shape = three): string[] =>
  diagnose(clusterWith(shape, faults)).map(({ title }) => title);

function only(faults: Faults, shape: Shape = three): Finding {
  const found = diagnose(clusterWith(shape, faults));
  expect(found).toHaveLength(1);
  return found[0] as Finding;
}

/** Changes what a node reports about some regions. */
function seeing(node: string, change: Readonly<Record<string, Partial<RegionStatus>>>): Partial<NodeStatus> {
  return { regions: statusOf(three, node).regions.map((report) => ({ ...report, ...change[report.region] })) };
}

describe.each([
  ['open before the faults', false],
  ['opened after the faults', true],
])('a console page that was %s', (_, isOpenedLate) => {
  test.each<readonly [string, Faults, readonly string[]]>([
    ['no fault', {}, []],
    ['a dead node', { dead: ['a-1'] }, ['Node a-1 is down']],
    ['an isolated node', { isolated: ['a-1'] }, ['Node a-1 is partitioned from its region']],
    ['a cut between two followers', { cutPeers: ['a-2 a-3'] }, ['The link between a-2 and a-3 is down']],
    [
      'such a cut, with one end hidden from the browser',
      { cutPeers: ['a-2 a-3'], hidden: ['a-3'] },
      ['The link between a-2 and a-3 is down', 'This browser cannot reach a-3'],
    ],
    ['a lost quorum', { dead: ['b-1', 'b-2'] }, ['Region b has lost its quorum: b-1 and b-2 are down']],
    ['a region split three ways', { isolated: regionB }, ['Region b cannot elect a leader']],
    ['a dead region', { dead: regionB }, ['Region b is down or unreachable']],
    [
      'a dead region whose links were cut',
      { dead: regionB, cutLinks: ['a b', 'b c'] },
      ['Region b is down or unreachable'],
    ],
    [
      'a dead region with its NATS',
      { dead: regionB, nats: ownNats, deadNats: ['nats://b'] },
      ['Region b is down or unreachable'],
    ],
    ['one cut link', { cutLinks: ['a b'] }, ['The link between a and b is down']],
    ['an isolated region', { cutLinks: ['a b', 'b c'] }, ['Region b is partitioned from a and c']],
    ['all links cut', { cutLinks: ['a b', 'a c', 'b c'] }, ['a, b and c are all partitioned from each other']],
    ['a dead shared NATS', { nats: oneNats, deadNats: ['nats://x'] }, ['The NATS server nats://x is down']],
    ['a dead NATS of one region', { nats: ownNats, deadNats: ['nats://b'] }, ['The NATS server nats://b is down']],
    ['nodes hidden from the browser', { hidden: ['a-2', ...regionB] }, ['This browser cannot reach a-2 and b']],
    ['a dead region that was evicted', { dead: regionB, evicted: ['b'] }, []],
    [
      'three faults at once',
      { dead: ['a-3', ...regionB], cutLinks: ['a c'] },
      ['Region b is down or unreachable', 'The link between a and c is down', 'Node a-3 is down'],
    ],
    [
      'a dead NATS and a lost quorum',
      { dead: ['c-1', 'c-2'], nats: oneNats, deadNats: ['nats://x'] },
      ['Region c has lost its quorum: c-1 and c-2 are down', 'The NATS server nats://x is down'],
    ],
  ])('reports each root cause once: %s', (__, faults, expected) => {
    expect(titles({ ...faults, isOpenedLate })).toEqual(expected);
  });
});

describe('a region that does not respond', () => {
  test('is not reported as down if the nodes that cannot reach it have lost their NATS server', () => {
    const faults = { hidden: regionB, nats: oneNats, deadNats: ['nats://x'], isOpenedLate: true };
    expect(titles(faults)).toEqual(['The NATS server nats://x is down', 'This browser cannot reach b']);
  });

  test('is reported without advice to restart it if it runs, but is cut off from the browser and the other regions', () => {
    const { title, nextStep } = only({ hidden: regionB, cutLinks: ['a b', 'b c'] });
    expect(title).toBe('Region b is down or unreachable');
    expect(nextStep).toMatch(/^Check whether the nodes of b run\. If they do, repair the network/);
  });

  test('is reported with a note that the other two of three regions still form a majority', () => {
    const { effect, nextStep } = only({ dead: regionB });
    expect(effect).toContain('work in a and c. Global locks work');
    expect(effect).toContain('their number is unknown');
    expect(nextStep).toContain('`skerry region evict b`');
    expect(effect).not.toMatch(/network|link/);
  });

  test('is reported as blocking majority calls if there are only two regions, with advice to force its eviction', () => {
    const { effect, nextStep } = only({ dead: regionB }, { a: 3, b: 3 });
    expect(effect).toContain('are blocked everywhere. Global locks are unavailable.');
    expect(nextStep).toContain('`skerry region evict b --force`');
  });

  test('is still an incident after its eviction, as long as its vote is needed for a majority of regions', () => {
    const voters = ['a', 'b'].map((region) => ({ region, counts: true }));
    const change = { 'a-1': { votingRegions: { version: 1, voters, pending: 'b is evicted but still votes' } } };
    expect(only({ dead: ['b-1'], evicted: ['b'], change }, { a: 1, b: 1 })).toMatchObject({
      severity: 'critical',
      nextStep: 'If b is lost for good, run `skerry region evict b --force`.',
    });
  });
});

test('a majority of voters that do not count is named, with advice to force the change', () => {
  const nextStep = (regions: readonly string[], counting: readonly string[]): string | undefined => {
    const voters = regions.map((region) => ({ region, counts: counting.includes(region) }));
    const change = { 'a-1': { votingRegions: { version: 2, voters, pending: 'b does not count' } } };
    return only({ change }, Object.fromEntries(regions.map((region) => [region, 1]))).nextStep;
  };
  expect(nextStep(['a', 'b', 'c'], ['a'])).toMatch(/b and c .*`skerry region add b --peer URLS --force`/);
  expect(nextStep(['a', 'b', 'c'], ['a', 'c'])).toContain('keeps retrying');
  expect(nextStep(['a', 'b'], ['a'])).toContain('keeps retrying');
});

test('a cluster without its first voters reports that beside the outage, and claims no majority', () => {
  const status = { votingRegions: { version: 0, voters: [], pending: 'c has not connected' } };
  const findings = diagnose(
    clusterWith({ a: 1, b: 1, c: 1 }, { dead: ['c-1'], change: { 'a-1': status, 'b-1': status } }),
  );
  expect(findings.find(({ id }) => id === 'first-voters')?.nextStep).toContain('c has not connected');
  expect(findings.map(({ effect }) => effect).join()).not.toMatch(/work in a|Global locks work/);
});

test('the incident for a network partition names the regions in which majority calls still work, and counts the writes at risk', () => {
  const { effect } = only({ cutLinks: ['a b', 'b c'], backlog: 12 });
  expect(effect).toContain('work in a and c, and are blocked in b.');
  expect(effect).toContain('12 writes of b');
});

test('the incident for a failure of all links between regions reports that majority calls are blocked, but that global locks work', () => {
  expect(only({ cutLinks: ['a b', 'a c', 'b c'] }).effect).toContain('are blocked everywhere. Global locks work');
});

test('the incident for a broken link between running NATS servers advises checking their connections', () => {
  expect(only({ cutLinks: ['a b'], nats: ownNats }).nextStep).toContain('between their NATS servers');
});

test('the incident for a link that is refused because of a version does not blame the network', () => {
  const change = { 'a-1': { warnings: [{ id: 'rejected region b', what: 'x', todo: 'y' }] } };
  expect(diagnose(clusterWith(three, { cutLinks: ['a b'], change }))[0]?.nextStep).toContain('skerry upgrade status');
});

test('NATS is not reported as down while other nodes are connected to it', () => {
  const change = { 'a-2': { nats: { servers: ['nats://x'], connected: false } } };
  expect(only({ nats: oneNats, change })).toMatchObject({
    severity: 'warning',
    title: 'a-2 cannot connect to NATS at nats://x',
  });
});

test.each([
  [false, 'cannot connect to nats://b: Authorization Violation'],
  [true, 'Permissions Violation for Publish to "x"'],
])('a NATS server that rejects a node is not reported as down (%#)', (connected, linkError) => {
  const change = { 'b-1': { nats: { servers: ['nats://b'], connected }, linkError } };
  expect(only({ nats: ownNats, cutLinks: ['a b', 'b c'], change }, { a: 1, b: 1, c: 1 })).toMatchObject({
    severity: 'critical',
    title: 'b-1 cannot use NATS at nats://b',
    nextStep: expect.stringContaining(linkError),
  });
});

test('an injected partition is reported as fault injection, even before the nodes detect it', () => {
  expect(titles({ change: { 'b-1': { cutRegions: ['a', 'c'] } } })).toEqual([
    'Region b is partitioned from a and c (fault injection)',
  ]);
});

test('a cluster in which no node responds produces exactly one finding', () => {
  expect(titles({ dead: nodesOf(three) })).toEqual(['No node responds to this browser']);
});

test.each<readonly [Readonly<Record<string, Partial<NodeStatus>>>, string]>([
  [{ 'a-1': { storageFull: true } }, 'The disk of a-1 is full'],
  [{ 'a-2': { storagePendingMs: 4_000 } }, 'The disk of a-2 is stalled'],
  [{ 'a-3': { notReady: 'it lost its disk' } }, 'Node a-3 is not ready'],
  [{ 'a-3': { stopping: true } }, 'Node a-3 is shutting down'],
  [
    { 'a-1': { exposed: 'no TLS' }, 'b-1': { exposed: 'no TLS' } },
    'Nodes are exposed to the network without full protection: a-1 and b-1',
  ],
  [
    { 'a-1': { warnings: [{ what: 'x', todo: 'y' }] }, 'a-2': { warnings: [{ what: 'x', todo: 'y' }] } },
    'Partition placement in a needs attention',
  ],
  [{ 'b-1': seeing('b-1', { b: { synchronized: false } }) }, 'Region b started empty and has not synchronized'],
  [{ 'b-1': seeing('b-1', { a: { unconfirmed: { writes: 4, oldestMs: 8_000 } } }) }, 'Region a is 8 s behind b'],
  [
    { 'b-1': seeing('b-1', { a: { clockOffsetMs: 2_500 }, c: { clockOffsetMs: 2_500 } }) },
    'The clock of b is off by 2.5 s',
  ],
])('a fault that nodes report in their own status produces exactly one finding (%#)', (change, title) => {
  expect(titles({ change })).toEqual([title]);
});
