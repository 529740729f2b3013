import { describe, expect, test } from 'vitest';
import { ConfigError, describeConfig, loadConfig } from './config.ts';

const single = { node: 'a', region: 'r', dataFolder: '/data/a', bootstrap: ['a'] };

function problemsOf(load: () => unknown): readonly string[] {
  try {
    load();
  } catch (error) {
    if (error instanceof ConfigError) return error.problems;
    throw error;
  }
  throw new Error('the configuration was accepted');
}

describe('loadConfig', () => {
  test('fills in defaults, of timing and limits too', () => {
    const config = loadConfig({ file: single });
    expect(config).toMatchObject({
      cluster: 'skerry',
      host: '127.0.0.1',
      partitions: 1,
      join: false,
      unsafeFaultInjection: false,
    });
    expect(config.timing.tickMs).toBe(10);
    expect(config.limits.valueBytesMax).toBe(512 * 1_024);
    expect(config.clientLimits.requestsOpenMax).toBe(1_024);
  });

  test('prefers a flag to the environment, and the environment to the file', () => {
    const config = loadConfig({
      file: { ...single, clientPort: 1, peerPort: 2, adminPort: 3, timing: { tickMs: 5, fenceGraceMs: 100 } },
      environment: {
        SKERRY_CLIENT_PORT: '11',
        SKERRY_PEER_PORT: '12',
        SKERRY_TIMING: 'tickMs=7',
        SKERRY_ENDPOINTS: 'for the client',
      },
      flags: { clientPort: '21', adminPort: undefined },
    });
    expect(config).toMatchObject({ clientPort: 21, peerPort: 12, adminPort: 3 });
    expect(config.timing).toMatchObject({ tickMs: 7, fenceGraceMs: 100 });
  });

  // Kubernetes and Docker set these three for services called skerry-client, skerry-peer and skerry-admin.
  test.each(['clientPort', 'peerPort', 'adminPort'] as const)(
    'ignores a Kubernetes service-link variable if a flag sets %s, and otherwise names it in the error',
    (field) => {
      const variable = `SKERRY_${field.replace('Port', '').toUpperCase()}_PORT`;
      const environment = { [variable]: 'tcp://10.96.0.7:7110', [`${variable}_7110_TCP`]: 'tcp://10.96.0.7:7110' };
      expect(loadConfig({ file: single, environment, flags: { [field]: '21' } })[field]).toBe(21);
      const problems = problemsOf(() => loadConfig({ file: { ...single, [field]: 31 }, environment }));
      expect(problems).toHaveLength(1);
      expect(problems[0]).toMatch(
        new RegExp(`^${field} \\(${variable}\\): must be a number, not "tcp://10.96.0.7:7110"; Kubernetes`),
      );
      expect(problems[0]).toContain(`--${field.replace('Port', '')}-port`);
    },
  );

  test('ignores an invalid value that a flag overrides, except in a setting such as timing, whose sources are merged', () => {
    const environment = { SKERRY_JOIN: 'perhaps', SKERRY_PEERS: 'b', SKERRY_REGIONS: '=', SKERRY_HOST: '' };
    const flags = { join: 'false', peers: 'b=ws://b:1', regions: 'x=ws://c:1' };
    expect(
      loadConfig({ file: { ...single, partitions: 'x' }, environment, flags: { ...flags, partitions: 2 } }),
    ).toEqual(loadConfig({ file: single, flags: { ...flags, partitions: 2 } }));
    const timing = { environment: { SKERRY_TIMING: 'fast' }, flags: { timing: 'tickMs=5' } };
    expect(problemsOf(() => loadConfig({ file: single, ...timing }))).toEqual([
      'timing (SKERRY_TIMING): must be name=number, not "fast"',
    ]);
  });

  test('names the environment variable in an error only if the invalid value came from it', () => {
    const file = { ...single, limits: { colour: 3 }, adminPort: 70_001 };
    const environment = { SKERRY_CLIENT_PORT: '70000', SKERRY_LIMITS: 'keys=3', SKERRY_PEERS: 'b=http://b:1' };
    expect(problemsOf(() => loadConfig({ file, environment })).map((problem) => problem.split(': ', 1)[0])).toEqual([
      'clientPort (SKERRY_CLIENT_PORT)',
      'adminPort',
      'peers.0.peerUrl (SKERRY_PEERS)',
      'limits.colour',
    ]);
    expect(problemsOf(() => loadConfig({ file: single, environment: { SKERRY_LIMITS: 'keys=3' } }))).toEqual([
      'limits.keys (SKERRY_LIMITS): unknown field',
    ]);
  });

  test('reads lists, peers and booleans from text', () => {
    const config = loadConfig({
      file: single,
      flags: { bootstrap: 'a, b', peers: 'b=ws://127.0.0.1:7121', unsafeFaultInjection: '1' },
    });
    expect(config.bootstrap).toEqual(['a', 'b']);
    expect(config.peers).toEqual([{ node: 'b', peerUrl: 'ws://127.0.0.1:7121' }]);
    expect(config.unsafeFaultInjection).toBe(true);
  });

  test('normalizes origins to the form that browsers send, and refuses text that is not an origin', () => {
    const read = (allowedOrigins: string) => loadConfig({ file: single, flags: { allowedOrigins } }).allowedOrigins;
    expect(read('https://App.example.com:443/,http://x:8080')).toEqual(['https://app.example.com', 'http://x:8080']);
    expect(problemsOf(() => read('app.example.com'))).toEqual([
      'allowedOrigins.0: must be an origin such as https://app.example.com, or *',
    ]);
  });

  test('reads regions from text, with and without addresses', () => {
    const config = loadConfig({ file: single, flags: { regions: 'r2=ws://b:1|wss://c:2, r3' } });
    expect(config.regions).toEqual([
      { region: 'r2', urls: ['ws://b:1', 'wss://c:2'] },
      { region: 'r3', urls: [] },
    ]);
    expect(config).toMatchObject({
      link: 'direct',
      natsServers: [],
      linkLimits: { unsentBytesMax: 16 * 1_024 * 1_024 },
    });
    const nats = loadConfig({ file: single, flags: { link: 'nats', natsServers: 'nats://a:4222,tls://b:4222' } });
    expect(nats.natsServers).toEqual(['nats://a:4222', 'tls://b:4222']);
  });

  test.each([
    ['an unknown field', { colour: 'red' }, /^colour: unknown field$/],
    ['an unknown limit', { limits: { keys: 3 } }, /^limits\.keys: unknown field$/],
    ['a limit of zero', { limits: { pendingCountMax: 0 } }, /^limits\.pendingCountMax: /],
    ['a port out of range', { clientPort: 70_000 }, /^clientPort: /],
    ['a port that is not a number', { clientPort: '7x' }, /^clientPort: must be a number, not "7x"$/],
    ['a name with a slash', { region: 'a/b' }, /^region: must be 1 to 64/],
    [
      'a peer address that is not a WebSocket URL',
      { peers: [{ node: 'b', peerUrl: 'http://b' }] },
      /^peers\.0\.peerUrl: must be a ws:/,
    ],
    ['bootstrap together with join', { join: true, peers: 'b=ws://b:1' }, /^join: cannot be combined with bootstrap/],
    ['neither bootstrap nor join', { bootstrap: [] }, /^bootstrap: list the initial voters/],
    ['join without a peer', { bootstrap: [], join: true }, /^peers: must list at least one peer/],
    [
      'a voter without an address',
      { bootstrap: ['a', 'b'] },
      /^peers: has no address for b, which is listed in bootstrap$/,
    ],
    [
      'a bootstrap without this node',
      { bootstrap: ['b'], peers: 'b=ws://b:1' },
      /^bootstrap: must include this node, a$/,
    ],
    ['one port for two front ends', { etcdPort: 5, consulPort: 5 }, /^consulPort: must differ/],
    ['a front end with several partitions', { etcdPort: 5, partitions: 2 }, /^etcdPort: requires a region with one/],
    ['a front end without history', { consulPort: 5, history: false }, /^consulPort: requires history/],
    ['one port for two listeners', { clientPort: 5, peerPort: 5 }, /^clientPort: .* must differ/],
    [
      'the host 0.0.0.0 without all advertised URLs',
      { host: '0.0.0.0', insecure: true, advertiseClientUrl: 'ws://a:1', advertisePeerUrl: 'ws://a:2' },
      /^advertiseAdminUrl: is required/,
    ],
    ['an election timeout below two heartbeats', { timing: { heartbeatTicks: 15 } }, /^timing: electionTicksMin/],
    [
      'client frames too small for a swap',
      { clientLimits: { frameBytesMax: 600_000 } },
      /^clientLimits: frameBytesMax/,
    ],
    [
      'its own region among the others',
      { regions: 'r=ws://b:1' },
      /^regions: must not include this node's own region, r$/,
    ],
    ['a region named twice', { regions: 'x=ws://b:1,x=ws://c:1' }, /^regions: lists a region twice$/],
    ['a region with an http:// address', { regions: 'x=http://b:1' }, /^regions\.0\.urls\.0: must be a ws:/],
    ['a region that is not of the form name=address', { regions: 'x=ws://b:1=2' }, /^regions: must be region=ws:/],
    ['an unknown kind of link', { link: 'pigeon' }, /^link: /],
    ['nats without a server', { link: 'nats' }, /^natsServers: is required when link is nats$/],
    [
      'a NATS seed in place of the credentials file',
      { natsCredentialsFile: `SU${'A'.repeat(56)}` },
      /^natsCredentialsFile: must be the path of a file, not its contents$/,
    ],
    ['a NATS server with a ws:// address', { natsServers: 'ws://b:1' }, /^natsServers\.0: must be a nats:/],
    [
      'a link limit below two frames',
      { linkLimits: { unsentBytesMax: 9 } },
      /^linkLimits: unsentBytesMax must be at least twice/,
    ],
    ['peer frames too small for the log', { peerLimits: { frameBytesMax: 1_000 } }, /^peerLimits: frameBytesMax/],
  ])('refuses %s', (_, change, problem) => {
    const problems = problemsOf(() => loadConfig({ file: single, flags: change }));
    expect(problems).toHaveLength(1);
    expect(problems[0]).toMatch(problem);
  });

  test('reports all missing fields together', () => {
    expect(problemsOf(() => loadConfig({})).filter((line) => line.endsWith('is required'))).toEqual([
      'node: is required',
      'region: is required',
      'dataFolder: is required',
    ]);
  });
});

test('describeConfig names a flag and a variable for every field, and both are read', () => {
  const described = describeConfig();
  expect(new Set(described.map(({ flag }) => flag)).size).toBe(described.length);
  const port = described.find(({ field }) => field === 'adminPort');
  expect(port).toMatchObject({ flag: '--admin-port', environment: 'SKERRY_ADMIN_PORT', default: '7112' });
  expect(loadConfig({ file: single, environment: { SKERRY_ADMIN_PORT: '9' } }).adminPort).toBe(9);
  for (const { description } of described) expect(description).toMatch(/\.$/);
});

test('an unknown field is named without a value that a missing space has joined to it', () => {
  expect(() => loadConfig({ file: { 'bootstrapToken:S3CRET': null } })).toThrow('bootstrapToken:…: unknown field');
});
