import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { nodeId, regionId } from '@skerry/base';
import { SkerryError, type Voters } from '@skerry/client';
import type { RegionStatus } from '@skerry/protocol';
import { afterEach, describe, expect, test } from 'vitest';
import { exitCode } from '@skerry/processes';
import { runCli } from '../../program.ts';
import { detectionMs, takeDown } from '../../testing/faults.ts';
import { runOnce, startCli, type Run, type TestCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';

/** Runs a command against a node that reports these figures. Real regions cannot be held at an exact lag or clock offset. */
async function runWithFigures(
  args: readonly string[],
  { regions, voters }: { readonly regions: readonly RegionStatus[]; readonly voters?: Partial<Voters> },
): Promise<Run> {
  const cli = await startCli();
  cli.script = (db) => ({
    regions: () => Promise.resolve(regions),
    voters: async (options) => {
      if (voters === undefined) throw new SkerryError({ code: 'NO_LEADER' });
      return { ...(await db.voters(options)), ...voters };
    },
  });
  return cli.run(['region', ...args]);
}

/** Starts regions of one node each. The node of `region-1` has a mock admin port, whose status includes `more`. */
async function start(regionCount: number, more: object = {}): Promise<TestCli> {
  const cli = await startCli({ nodes: Array<number>(regionCount).fill(1) });
  // A region lists its own nodes only after they have announced their addresses.
  while ((await cli.db.regions()).some((one) => one.nodes.length === 0)) await cli.cluster.advance(100);
  cli.adminUrls.set('region-1-1', await admin([], 'region-1-1', { region: 'region-1', ...more }));
  return cli;
}

const peer = '--peer ws://127.0.0.1:1';
const isEvicted = ({ calls }: TestCli): boolean => calls.names.includes('evictRegion');

const closing: (() => void)[] = [];
afterEach(() => {
  for (const close of closing.splice(0)) close();
});

/** Starts a fake admin API that reports these regions. */
async function admin(regions: readonly RegionStatus[], node = 'n1', more: object = {}): Promise<string> {
  const server = createServer(({ url, headers }, response) => {
    const status = { cluster: 'test', region: 'region-2', node, adminUrl: `http://${headers.host}`, regions, ...more };
    if (url === '/status') response.end(JSON.stringify(status));
    else if (url?.endsWith('/leased-keys') === true)
      response.end(JSON.stringify({ count: 1, keys: ['skerry/lock/job'], complete: true }));
    else response.writeHead(404).end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  closing.push(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function region(name: string, state: RegionStatus['state'], change: Partial<RegionStatus> = {}): RegionStatus {
  return {
    region: regionId(name),
    state,
    nodes: [],
    partitions: [{ partition: 0, head: 9, applied: 7, lagMs: 1_250, unacknowledged: 4 }],
    clockOffsetMs: state === 'self' ? 0 : 12,
    unconfirmed: { writes: 4, oldestMs: null },
    ...change,
  };
}

function nodes(...adminUrls: string[]): RegionStatus['nodes'] {
  return adminUrls.map((adminUrl, i) => ({ node: nodeId(`n${i + 1}`), clientUrl: '', peerUrl: '', adminUrl }));
}

describe('region ls', () => {
  test('shows the replication lag and the unconfirmed writes for each other region', async () => {
    const twoPartitions = [
      { partition: 0, head: 9, applied: 7, lagMs: 1_250, unacknowledged: 4 },
      // More entries are applied than the last heartbeat announced.
      { partition: 1, head: 3, applied: 5, lagMs: 30, unacknowledged: 1 },
    ];
    const voters = [1, 2, 3].map((number) => ({ region: regionId(`region-${number}`), counts: number !== 2 }));
    const run = await runWithFigures(['ls'], {
      voters: { version: 2, voters, pending: null },
      regions: [
        region('region-1', 'self', { nodes: nodes('', '') }),
        region('region-2', 'up', { partitions: twoPartitions, unconfirmed: { writes: 6, oldestMs: 2_500 } }),
        region('region-3', 'down', { clockOffsetMs: null }),
        region('region-4', 'evicted', { clockOffsetMs: -1_500, unconfirmed: { writes: null, oldestMs: null } }),
        region('region-5', 'down', {
          partitions: [{ partition: 0, head: 7, applied: 7, lagMs: 0, unacknowledged: 4 }],
        }),
      ],
    });
    expect(run.code).toBe(0);
    expect(run.printed()).toBe(
      [
        'REGION    STATE    NODES  BEHIND     LAG  UNCONFIRMED  OLDEST    CLOCK  VOTER',
        'region-1  self         2       -       -            -       -        -  yes',
        'region-2  up           0       2  1.250s            6  2.500s  +0.012s  catching up',
        'region-3  down         0       2  1.250s            4       ?        ?  yes',
        'region-4  evicted      0       2  1.250s            ?       ?  -1.500s  no',
        'region-5  down         0       ?       ?            4       ?  +0.012s  no',
        '',
      ].join('\n'),
    );
  });

  test('--all queries each region through its first reachable node', async () => {
    const seenThere = [region('region-1', 'up', { clockOffsetMs: 3 }), region('region-2', 'self')];
    const run = await runWithFigures(['ls', '--all'], {
      regions: [
        region('region-1', 'self'),
        region('region-2', 'up', { nodes: nodes('http://127.0.0.1:1', await admin(seenThere, 'n2')) }),
        region('region-3', 'down', { nodes: nodes('http://127.0.0.1:1') }),
        region('region-4', 'evicted', { nodes: nodes('http://127.0.0.1:1') }),
      ],
    });
    expect(run.code).toBe(2);
    const lines = run.printed().trimEnd().split('\n');
    expect(lines.map((line) => line.replaceAll(/ +/g, ' '))).toEqual([
      'FROM REGION STATE NODES BEHIND LAG UNCONFIRMED OLDEST CLOCK VOTER',
      'region-1 region-2 up 2 2 1.250s 4 ? +0.012s ?',
      'region-1 region-3 down 1 2 1.250s 4 ? +0.012s ?',
      'region-1 region-4 evicted 1 2 1.250s 4 ? +0.012s ?',
      'region-2 region-1 up 0 2 1.250s 4 ? +0.003s ?',
      'region-3 - n1: unreachable (ECONNREFUSED) - - - - - - -',
    ]);
  });

  test("-o json prints the node's response, and with --all one response per region", async () => {
    const own = region('region-1', 'self');
    const other = region('region-2', 'up', { nodes: nodes(await admin([own])) });
    const plain = await runWithFigures(['ls', '-o', 'json'], { regions: [own, other] });
    expect(JSON.parse(plain.printed())).toMatchObject([own, other]);
    expect(plain.printed()).toContain('lagKnown');
    const all = await runWithFigures(['ls', '--all', '-o', 'json'], { regions: [own, other] });
    expect(JSON.parse(all.printed())).toMatchObject([
      { from: 'region-1', regions: [own, other] },
      { from: 'region-2', regions: [own] },
    ]);
  });
});

describe('with many regions, one of which is reachable only through another', () => {
  const indirect = { via: [regionId('r2')] };
  const changes: Record<string, Partial<RegionStatus>> = {
    r1: { state: 'self' },
    r3: { indirect },
    r7: { state: 'down' },
    r9: { unconfirmed: { writes: 40, oldestMs: 12_000 } },
    r11: { state: 'evicted' },
  };
  const many = Array.from({ length: 24 }, (_, i) => region(`r${i + 1}`, 'up', changes[`r${i + 1}`]));
  const voters = {
    version: 1,
    voters: many.slice(0, 3).map((one) => ({ region: one.region, counts: true })),
    pending: null,
  };

  test('region ls marks indirect and lagging regions, and ends with a summary', async () => {
    const run = await runWithFigures(['ls'], { regions: many, voters });
    expect(run.printed()).toMatch(/^r3 +up \(indirect\) .* yes +r2$/m);
    expect(run.printed()).toMatch(/^r9 +up \(lagging\) .* no +-$/m);
    expect(run.errors().trim().split('\n')).toEqual([
      '22 of 24 regions are up.',
      '  1 down: r7',
      '  1 indirect: r3 (via r2)',
      '  1 lagging: r9',
      '  1 evicted: r11',
      '  3 voting: r1, r2, r3',
    ]);
    const json = await runWithFigures(['ls', '-o', 'json'], { regions: many, voters });
    expect(JSON.parse(json.printed())[2]).toMatchObject({ region: 'r3', state: 'up', indirect });
  });

  test('region ls --all prints a row for each region, not for each pair', async () => {
    const run = await runWithFigures(['ls', '--all'], { regions: many, voters });
    const lines = run.printed().trimEnd().replaceAll(/ +/g, ' ').split('\n');
    expect(lines.slice(0, 3)).toEqual([
      'FROM VOTER UP DOWN INDIRECT LAGGING EVICTED',
      'r1 yes 22/24 r7 r3 r9 r11',
      'r2 yes ? ? ? ? ?',
    ]);
    expect(lines).toHaveLength(24);
    expect(run.errors()).toContain('No view from r2: no known nodes');
  });

  test.each([
    [[], null, false],
    [[], 'n', false],
    [[], 'y', true],
    [['--yes'], null, true],
  ])('region evict says that a relayed region is alive, and needs consent (%j, %s)', async (flags, reply, evicts) => {
    const cli = await start(3);
    cli.cluster.cut('region-1', 'region-3');
    await cli.cluster.advance(detectionMs);
    const run = await cli.run(['region', 'evict', 'region-3', ...flags], { reply });
    expect(run.errors()).toContain('region-3 is alive, and reachable through region-2');
    expect(run.code).toBe(evicts ? exitCode.valid : exitCode.refused);
    expect(isEvicted(cli)).toBe(evicts);
  });

  test('region wait does not wait for the direct link of a relayed region', async () => {
    const regions = [region('region-1', 'self'), region('region-2', 'up', { indirect })];
    const cli = await start(2, { regions, links: [{ region: 'region-2', up: false }] });
    cli.adminUrls.set('region-2-1', await admin([region('region-2', 'self'), region('region-1', 'up')], 'region-2-1'));
    expect((await cli.line('region wait --timeout 2s')).code).toBe(exitCode.valid);
  });
});

describe('region add, evict and remove', () => {
  const [a, b] = ['ws://127.0.0.1:1', 'ws://127.0.0.1:2'];
  const call = { blocking: false as const, timeoutMs: Infinity };

  test.each([
    [`--peer ${a},${b}`, [[a, b], call], 'added, but region-3 does not vote yet\n'],
    [`--peer ${a} --peer ${b}`, [[a, b], call], 'added, but region-3 does not vote yet\n'],
    [`--peer ${a} --non-voting`, [[a], { ...call, voting: false }], 'done\n'],
  ])('add %s sends the matching request', async (flags, request, out) => {
    const cli = await start(2);
    expect(await cli.line(`region add region-3 ${flags}`)).toMatchObject({ code: 0, out });
    expect(cli.calls.argumentsOf('addRegion')).toEqual([['region-3', ...request]]);
  });

  test.each([
    ['set-voting region-3 false', [{ nonVoting: true }]],
    ['evict region-3', [{ state: 'evicted' }]],
    ['remove region-3', []],
    ['rm region-3', []],
  ])('%s leaves the entries %j', async (line, others) => {
    const cli = await start(2);
    await cli.cluster.finish(cli.db.addRegion('region-3', [a]));
    if (others.length === 0) await cli.cluster.finish(cli.db.evictRegion('region-3'));
    expect(await cli.line(`region ${line}`)).toMatchObject({ code: 0, out: 'done\n' });
    expect((await cli.db.regions()).filter((one) => one.region === 'region-3')).toMatchObject(others);
  });

  test.each<[string, string, (cli: TestCli) => unknown]>([
    [
      'region-3 true',
      'recorded, but region-3 does not vote yet',
      ({ cluster, db }) => cluster.finish(db.addRegion('region-3', [a], { voting: false })),
    ],
    [
      'region-2 true',
      'recorded, but region-2 is catching up',
      (cli) => {
        // A region without data catches up in no time.
        const catchingUp = { voters: [{ region: regionId('region-2'), counts: false }], pending: 'the reason' };
        cli.script = (db) => ({ voters: async (options) => ({ ...(await db.voters(options)), ...catchingUp }) });
      },
    ],
    ['region-2 false', 'recorded, but region-2 still votes', (cli) => takeDown(cli, 'region-2')],
    ['region-2 true', 'done', () => {}],
    ['region-2 false --timeout 1m', 'done', () => {}],
  ])('set-voting %s prints "%s"', async (args, printed, prepare) => {
    const cli = await start(2);
    await prepare(cli);
    const { code, out, err } = await cli.line(`region set-voting ${args}`);
    expect([code, out]).toEqual([0, `${printed}\n`]);
    const { pending } = await (await cli.invocation()).db.voters();
    expect(err).toContain(printed === 'done' ? 'The voting regions are region-1' : `: ${pending}. Skerry keeps trying`);
  });

  test('add prints "done" for a non-voting region, and "does not vote yet" for a region that is still to become a voter', async () => {
    const cli = await start(2);
    // The role becomes known only after the request, as when the region's own setting decides it.
    cli.script = (db) => ({
      addRegion: async (name, urls) => {
        await db.addRegion(name, urls);
        await db.setVoting(name, name === 'voter');
      },
    });
    expect((await cli.line(`region add edge ${peer}`)).out).toBe('done\n');
    expect((await cli.line(`region add voter ${peer}`)).out).toBe('added, but voter does not vote yet\n');
  });

  test.each([
    ['down', true],
    ['up', false],
    ['evicted', false],
  ])('add warns of an unseen removal only if another region is down (the other is %s)', async (other, isWarned) => {
    const cli = await start(2);
    if (other !== 'up') await takeDown(cli, 'region-2');
    if (other === 'evicted') await cli.cluster.finish(cli.db.evictRegion('region-2'));
    const { code, err } = await cli.line(`region add region-4 ${peer}`);
    expect([code, err.includes('If region-4 was removed there')]).toEqual([0, isWarned]);
  });

  test.each([
    [1, '', [true, true]],
    [1, ' --non-voting', [true, false]],
    [2, '', [false, false]],
  ])(
    'add to %i regions%s explains conditions for the second region, and warns of two voters',
    async (count, flag, said) => {
      const { err } = await (await start(count)).line(`region add region-4 ${peer}${flag}`);
      expect([err.includes('SCOPE_REQUIRED'), err.includes('only region-1 and region-4 vote')]).toEqual(said);
    },
  );

  test('add needs --peer with direct links, but not over NATS', async () => {
    const [direct, nats] = [await start(1, { link: 'direct' }), await start(1, { link: 'nats' })];
    expect(await direct.line('region add region-4')).toMatchObject({
      code: 1,
      err: expect.stringContaining('--peer ws://host:port'),
    });
    expect(direct.calls.names).not.toContain('addRegion');
    expect((await nats.line('region add region-4')).code).toBe(0);
    expect(nats.calls.argumentsOf('addRegion')).toEqual([['region-4', [], call]]);
  });

  test.each([
    [['evict', 'a/b'], 'a/b is not a valid region name'],
    [['set-voting', 'region-4', 'no'], 'Allowed choices are true, false'],
    [['evict'], "missing required argument 'region'"],
  ])('%j is refused', async (args, message) => {
    const run = await runOnce(['region', ...args]);
    expect(run.code).toBe(1);
    expect(run.errors()).toContain(message);
  });
});

describe('region evict', () => {
  test('lists the writes that are lost and the leased keys that are deleted, and needs no confirmation if the region is down', async () => {
    const cli = await start(2);
    await takeDown(cli, 'region-2');
    // The last heartbeat announced two entries that were still in transit.
    const { db: plain } = await cli.invocation();
    const { partitions } = region('region-2', 'down');
    cli.script = () => ({ regions: async () => (await plain.regions()).map((one) => ({ ...one, partitions })) });
    const run = await cli.run(['region', 'evict', 'region-2'], { reply: 'no' });
    expect([run.code, run.printed(), isEvicted(cli)]).toEqual([0, 'done\n', true]);
    expect(run.errors()).toContain('have not arrived here: 2 known');
    expect(run.errors()).toContain('which are deleted: 1 (skerry/lock/job)');
  });

  test.each([[[]], [['--dry-run']]])(
    "with the flags %j prints the commands that move the evicted region's lock prefixes to another region",
    async (flags) => {
      const cli = await start(2);
      const rules = { '': 'region-2', "it's/": 'region-2', 'other/': 'region-1', 'services/': 'any' };
      for (const [prefix, name] of Object.entries(rules)) await cli.db.setLockRegion(prefix, name);
      await takeDown(cli, 'region-2');
      const run = await cli.run(['region', 'evict', 'region-2', ...flags]);
      const text = run.printed() + run.errors();
      expect(text).toContain(`It is the lock region of "", "it's/".`);
      expect(text.match(/skerry lock-region set .*/g)).toEqual([
        "skerry lock-region set '' region-1",
        "skerry lock-region set 'it'\\''s/' region-1",
      ]);
    },
  );

  test.each([
    [[], 'n', 2, false],
    [[], 'y', 0, true],
    [['--yes'], 'n', 0, true],
    [[], null, 0, true],
    [['--dry-run'], 'y', 0, false],
  ])('of a reachable region with %j and the reply %j exits with %i', async (...[flags, reply, code, evicted]) => {
    const cli = await start(2);
    const run = await cli.run(['region', 'evict', 'region-2', ...flags], { reply });
    expect([run.code, isEvicted(cli)]).toEqual([code, evicted]);
  });
});

describe('region wait', () => {
  const wait = async (seen: readonly RegionStatus[], more: object = {}): Promise<Run> => {
    const cli = await start(1, { regions: seen, ...more });
    return cli.run(['region', 'wait', '--timeout', '700']);
  };

  test('returns when all nodes and regions are up, and needs no link to an evicted region', async () => {
    const run = await wait([region('gone', 'evicted')], { links: [{ region: 'gone', up: false }] });
    expect([run.code, run.printed()]).toEqual([0, 'done\n']);
  });

  test('names an evicted region that does not respond instead of printing done, and waits for one that does', async () => {
    const cli = await start(2);
    await takeDown(cli, 'region-2');
    await cli.line('region evict region-2 --yes');
    expect(await cli.line('region wait')).toMatchObject({
      code: 0,
      out: 'all regions are up, except for the evicted region-2\n',
    });
    cli.adminUrls.set('region-2-1', await admin([], 'region-2-1'));
    expect(await cli.line('region wait --timeout 300')).toMatchObject({
      code: exitCode.timeout,
      err: expect.stringContaining('region-2 runs, but has not rejoined yet') as unknown,
    });
  });

  test('waits for a voter that does not count, and for a region that only other nodes know', async () => {
    const votingRegions = { version: 1, voters: [{ region: 'region-1', counts: false }], pending: null };
    const run = await wait([region('region-1', 'self'), region('new', 'up')], { votingRegions });
    expect(run.code).toBe(exitCode.timeout);
    expect(run.errors()).toMatch(/new has not joined every region.*its region does not vote yet/);
  });

  test('keeps trying while no node listens', async () => {
    const cli = await start(1);
    let attempts = 0;
    const refused = Object.assign(new Error('refused'), { code: 'NO_ENDPOINT' });
    const connect: typeof cli.connect = (...args) => (++attempts < 3 ? Promise.reject(refused) : cli.connect(...args));
    expect([await runCli(['region', 'wait'], testTerminal(), connect), attempts]).toEqual([0, 3]);
  });

  test('waits for its whole timeout although each call times out', async () => {
    const cli = await start(1);
    cli.script = () => ({ regions: () => Promise.reject(new SkerryError({ code: 'TIMEOUT' })) });
    expect(await cli.line('region wait --timeout 700')).toMatchObject({
      code: exitCode.timeout,
      err: 'Waiting: region-1-1 does not respond\nskerry: timed out while waiting: region-1-1 does not respond\n',
    });
  });

  test('times out and names what is not up', async () => {
    const run = await wait([region('region-1', 'self', { synchronized: false }), region('region-3', 'down')], {
      partitions: [{ partition: 0, quorum: false, voters: ['region-1-1', 'n2'] }],
    });
    expect(run.code).toBe(exitCode.timeout);
    for (const problem of ['has no leader', 'not connected to n2', 'the link to region-3 is down', 'not synchronized'])
      expect(run.errors()).toContain(problem);
  });
});
