import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { nodeId, regionId } from '@skerry/base';
import type { RegionStatus } from '@skerry/protocol';
import { afterEach, describe, expect, test } from 'vitest';
import { exitCode } from '@skerry/processes';
import { runCli } from '../program.ts';
import { MemoryDatabase, type Script } from '../testing/memory-database.ts';
import { testTerminal, type TestTerminal } from '../testing/test-terminal.ts';

async function skerry(
  args: readonly string[],
  script: Script = {},
  reply: string | null = null,
): Promise<TestTerminal & { code: number; db: MemoryDatabase }> {
  const terminal = { ...testTerminal(), ask: () => Promise.resolve(reply) };
  const db = new MemoryDatabase(script);
  const code = await runCli(['region', ...args], terminal, db.connect);
  return Object.assign(terminal, { code, db });
}

const closing: (() => void)[] = [];
afterEach(() => {
  for (const close of closing.splice(0)) close();
});

/** Starts a fake admin API that reports these regions. */
async function admin(regions: readonly RegionStatus[], node = 'n1', more: object = {}): Promise<string> {
  const server = createServer(({ url, headers }, response) => {
    const status = { cluster: 'c', region: 'region-2', node, adminUrl: `http://${headers.host}`, regions, ...more };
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
    const run = await skerry(['ls'], {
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
    const run = await skerry(['ls', '--all'], {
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
    const plain = await skerry(['ls', '-o', 'json'], { regions: [own, other] });
    expect(JSON.parse(plain.printed())).toMatchObject([own, other]);
    expect(plain.printed()).toContain('lagKnown');
    const all = await skerry(['ls', '--all', '-o', 'json'], { regions: [own, other] });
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
    const run = await skerry(['ls'], { regions: many, voters });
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
    const json = await skerry(['ls', '-o', 'json'], { regions: many, voters });
    expect(JSON.parse(json.printed())[2]).toMatchObject({ region: 'r3', state: 'up', indirect });
  });

  test('region ls --all prints a row for each region, not for each pair', async () => {
    const run = await skerry(['ls', '--all'], { regions: many, voters });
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
  ])(
    'region evict says that a relayed region is alive, and needs consent (%j, %s)',
    async (flags, reply, isEvicted) => {
      const run = await skerry(['evict', 'r3', ...flags], { regions: many.slice(0, 3) }, reply);
      expect(run.errors()).toContain('r3 is alive, and reachable through r2');
      expect(run.code).toBe(isEvicted ? exitCode.valid : exitCode.refused);
      expect(JSON.stringify(run.db.calls).includes('evictRegion')).toBe(isEvicted);
    },
  );

  test('region wait does not wait for the direct link of a relayed region', async () => {
    const seen = [region('region-2', 'self'), region('r3', 'up', { indirect })];
    const url = await admin(seen, 'n1', { links: [{ region: 'r3', up: false }] });
    const run = await skerry(['wait', '--timeout', '2s'], {
      regions: [region('region-2', 'self', { nodes: nodes(url) })],
    });
    expect(run.code).toBe(exitCode.valid);
  });
});

describe('region add, evict and remove', () => {
  test.each([
    [
      ['add', 'region-4', '--peer', 'ws://a:1,ws://b:1'],
      ['addRegion', 'region-4', ['ws://a:1', 'ws://b:1']],
    ],
    [
      ['add', 'region-4', '--peer', 'ws://a:1', '--peer', 'ws://b:1'],
      ['addRegion', 'region-4', ['ws://a:1', 'ws://b:1']],
    ],
    [
      ['add', 'region-4', '--peer', 'ws://a:1', '--non-voting'],
      ['addNonVoter', 'region-4', ['ws://a:1']],
    ],
    [
      ['set-voting', 'region-4', 'false'],
      ['setVoting', 'region-4', false],
    ],
    [
      ['evict', 'region-4'],
      ['evictRegion', 'region-4'],
    ],
    [
      ['remove', 'region-4'],
      ['removeRegion', 'region-4'],
    ],
    [
      ['rm', 'region-4'],
      ['removeRegion', 'region-4'],
    ],
  ])('%j sends the matching request', async (args, call) => {
    const run = await skerry(args);
    expect([run.code, run.printed()]).toEqual([0, 'done\n']);
    expect(run.db.calls.at(-1)?.slice(0, call.length)).toEqual(call);
  });

  test.each([
    ['true', null, 'recorded, but region-4 does not vote yet'],
    ['true', false, 'recorded, but region-4 is catching up'],
    ['false', true, 'recorded, but region-4 still votes'],
    ['true', true, 'done'],
    ['false', null, 'done'],
  ])('set-voting %s of a region whose vote counts (%s) prints "%s"', async (voting, counts, printed) => {
    const name = region('region-4', 'up').region;
    const voters = { version: 2, voters: counts === null ? [] : [{ region: name, counts }], pending: 'the reason' };
    const run = await skerry(['set-voting', name, voting, '--timeout', '1'], { voters });
    expect([run.code, run.printed()]).toEqual([0, `${printed}\n`]);
    expect(run.errors().includes('the reason')).toBe(printed !== 'done');
  });

  test('add prints "done" for a non-voting region, and "does not vote yet" for a region that is still to become a voter', async () => {
    const add = (status: RegionStatus): ReturnType<typeof skerry> =>
      skerry(['add', 'region-4', '--peer', 'ws://a:1'], {
        regions: [status],
        voters: { version: 1, voters: [], pending: null },
      });
    expect((await add(region('region-4', 'up', { nonVoting: true }))).printed()).toBe('done\n');
    expect((await add(region('region-4', 'up'))).printed()).toBe('added, but region-4 does not vote yet\n');
  });

  test.each([
    ['down', 'up', true],
    ['up', 'down', false],
    ['evicted', 'up', false],
  ] as const)(
    'add warns of an unseen removal only if another region is down (the other is %s, the added one %s)',
    async (other, added, isWarned) => {
      const run = await skerry(['add', 'region-4', '--peer', 'ws://a:1'], {
        regions: [region('region-3', other), region('region-4', added)],
      });
      expect(run.errors().includes('If region-4 was removed there')).toBe(isWarned);
    },
  );

  test('add needs --peer with direct links, but not over NATS', async () => {
    const add = async (link: string) =>
      skerry(['add', 'region-4'], {
        regions: [region('region-2', 'self', { nodes: nodes(await admin([], 'n1', { link })) })],
      });
    const [direct, nats] = [await add('direct'), await add('nats')];
    expect([direct.code, direct.errors()]).toEqual([1, expect.stringContaining('--peer ws://host:port')]);
    expect(direct.db.calls.map(([name]) => name)).not.toContain('addRegion');
    expect([nats.code, nats.db.calls.at(-1)?.slice(0, 3)]).toEqual([0, ['addRegion', 'region-4', []]]);
  });

  test.each([
    [['evict', 'a/b'], 'a/b is not a valid region name'],
    [['set-voting', 'region-4', 'no'], 'Allowed choices are true, false'],
    [['evict'], "missing required argument 'region'"],
  ])('%j is refused', async (args, message) => {
    const run = await skerry(args);
    expect(run.code).toBe(1);
    expect(run.errors()).toContain(message);
  });
});

describe('region evict', () => {
  const cluster = async (state: RegionStatus['state']): Promise<Script> => ({
    regions: [region('region-2', 'self', { nodes: nodes(await admin([])) }), region('region-3', state)],
  });
  const isEvicted = ({ db }: { db: MemoryDatabase }): boolean => db.calls.some(([name]) => name === 'evictRegion');

  test('lists the writes that are lost and the leased keys that are deleted, and needs no confirmation if the region is down', async () => {
    const run = await skerry(['evict', 'region-3'], await cluster('down'), 'no');
    expect([run.code, run.printed(), isEvicted(run)]).toEqual([0, 'done\n', true]);
    expect(run.errors()).toContain('have not arrived here: 2 known');
    expect(run.errors()).toContain('which are deleted: 1 (skerry/lock/job)');
  });

  test.each([[[]], [['--dry-run']]])(
    "with the flags %j prints the commands that move the evicted region's lock prefixes to another region",
    async (flags) => {
      const rules = { '': 'region-3', "it's/": 'region-3', 'other/': 'region-2', 'services/': 'any' };
      const lockRegions = Object.entries(rules).map(([prefix, name]) => ({
        prefix,
        region: name as RegionStatus['region'],
        acceptedIn: [],
        pending: null,
      }));
      const run = await skerry(['evict', 'region-3', ...flags], { ...(await cluster('down')), lockRegions });
      const text = run.printed() + run.errors();
      expect(text).toContain(`It is the lock region of "", "it's/".`);
      expect(text.match(/skerry lock-region set .*/g)).toEqual([
        "skerry lock-region set '' region-2",
        "skerry lock-region set 'it'\\''s/' region-2",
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
    const run = await skerry(['evict', 'region-3', ...flags], await cluster('up'), reply);
    expect([run.code, isEvicted(run)]).toEqual([code, evicted]);
  });
});

describe('region wait', () => {
  const wait = async (seen: readonly RegionStatus[], more: object = {}): ReturnType<typeof skerry> => {
    const regions = [region('region-2', 'self', { nodes: nodes(await admin(seen, 'n1', more)) })];
    return skerry(['wait', '--timeout', '700'], { regions });
  };

  test('returns when all nodes and regions are up, and ignores an evicted region', async () => {
    const run = await wait([region('gone', 'evicted')], { links: [{ region: 'gone', up: false }] });
    expect([run.code, run.printed()]).toEqual([0, 'done\n']);
  });

  test('keeps trying while no node listens', async () => {
    const db = new MemoryDatabase({ regions: [] });
    let attempts = 0;
    const refused = Object.assign(new Error('refused'), { code: 'NO_ENDPOINT' });
    const connect: typeof db.connect = (...args) => (++attempts < 3 ? Promise.reject(refused) : db.connect(...args));
    expect([await runCli(['region', 'wait'], testTerminal(), connect), attempts]).toEqual([0, 3]);
  });

  test('times out and names what is not up', async () => {
    const run = await wait([region('region-2', 'self', { synchronized: false }), region('region-3', 'down')], {
      partitions: [{ partition: 0, quorum: false, voters: ['n1', 'n2'] }],
    });
    expect(run.code).toBe(exitCode.timeout);
    for (const problem of ['has no leader', 'not connected to n2', 'the link to region-3 is down', 'not synchronized'])
      expect(run.errors()).toContain(problem);
  });
});
