import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { writeDevState, type DevState } from '../cluster/dev-state.ts';
import { temporaryFolder } from '../../testing/fake-node.ts';
import { localNodeEndpoint } from '../cluster/local-node.ts';
import { routeOf } from './command.ts';
import { resolveOutput, resolveSettings, type ConnectionFlags, type Settings } from './settings.ts';

const flag = 'ws://flag:1';
const environment = 'ws://env:1';
const file = 'ws://file:1';
const north = { region: 'north', endpoints: ['ws://n:1', 'ws://n:2'] };
const south = { region: 'south', endpoints: ['ws://s:1'] };

function withConfig<Result>(content: unknown, use: (path: string) => Result): Result {
  using folder = temporaryFolder();
  const path = join(folder.path, 'skerry.json');
  writeFileSync(path, JSON.stringify(content));
  return use(path);
}

describe('settings', () => {
  test('come from the flag, then the environment, then the config file', () => {
    withConfig({ endpoints: [file], output: 'json' }, (config) => {
      const env = { SKERRY_DATA: '/nonexistent', SKERRY_ENDPOINTS: `${environment}, ws://env:2` };
      expect(resolveSettings({ endpoint: [flag], config }, env).endpoints).toEqual([flag]);
      expect(resolveSettings({ config }, env).endpoints).toEqual([environment, 'ws://env:2']);
      expect(resolveSettings({ config }, { ...env, SKERRY_ENDPOINTS: '' }).endpoints).toEqual([file]);
      expect(resolveSettings({ config }, env).output).toBe('json');
      expect(resolveSettings({ config }, { ...env, SKERRY_OUTPUT: 'table' }).output).toBe('table');
      expect(resolveSettings({ config, output: 'json' }, { ...env, SKERRY_OUTPUT: 'table' }).output).toBe('json');
    });
  });

  test('default to the first region of the dev cluster in SKERRY_DATA, unless that cluster has stopped', () => {
    using folder = temporaryFolder();
    const node = {
      name: 'region-1-1',
      client: 'ws://127.0.0.1:9110',
      admin: '',
      state: 'running' as const,
      pid: 1,
      log: '',
    };
    const state: DevState = {
      format: 1,
      pid: process.pid,
      control: { url: '', token: '' },
      regions: [
        { name: 'region-1', nodes: [node] },
        { name: 'region-2', nodes: [{ ...node, client: 'ws://127.0.0.1:9210' }] },
      ],
    };
    writeDevState(folder.path, state);
    expect(resolveSettings({ home: 'region-2' }, { SKERRY_DATA: folder.path }).endpoints).toHaveLength(2);
    expect(resolveSettings({}, { SKERRY_DATA: folder.path }).endpoints).toEqual(['ws://127.0.0.1:9110']);
    // This is above the highest process id on Linux.
    writeDevState(folder.path, { ...state, pid: 2 ** 30 });
    expect(() => resolveSettings({}, { SKERRY_DATA: folder.path })).toThrow(
      `no dev cluster is running in ${folder.path}; the previous one has stopped`,
    );
    // Another process has reused the process id, as happens after a reboot.
    writeDevState(folder.path, { ...state, born: '1' });
    expect(() => resolveSettings({}, { SKERRY_DATA: folder.path })).toThrow('the previous one has stopped');
  });

  test('have no default endpoint if no dev cluster is running', () => {
    using folder = temporaryFolder();
    const env = { SKERRY_DATA: folder.path };
    const nobody = `no dev cluster is running in ${folder.path}; start one with: skerry dev`;
    expect(() => resolveSettings({}, env)).toThrow(nobody);
    for (const way of ['Nothing was sent', '--endpoint', 'SKERRY_ENDPOINTS', 'SKERRY_DATA'])
      expect(() => resolveSettings({}, env)).toThrow(way);
    expect(() => resolveSettings({ endpoint: [] }, env)).toThrow('--endpoint must list at least one address');
    withConfig({ endpoints: [] }, (config) => {
      expect(() => resolveSettings({ config }, env)).toThrow('endpoints must list at least one address');
    });
    const before = process.cwd();
    process.chdir(folder.path);
    try {
      expect(() => resolveSettings({}, {})).toThrow(`no dev cluster is running in ${join(process.cwd(), '.skerry')}`);
    } finally {
      process.chdir(before);
    }
  });

  test("default to the image's own node, and never advise a dev cluster there", () => {
    using folder = temporaryFolder();
    const before = process.cwd();
    process.chdir(folder.path);
    onTestFinished(() => process.chdir(before));
    const image = { SKERRY_HOST: '0.0.0.0', SKERRY_DATA_FOLDER: '/data' };
    const node = { ...image, SKERRY_ADVERTISE_CLIENT_URL: 'ws://127.0.0.1:8000' };
    const of = (env: Record<string, string>, flags: ConnectionFlags = {}): string =>
      resolveSettings(flags, { ...node, ...env }).endpoints.join();
    expect(of({})).toBe('ws://127.0.0.1:7110');
    expect(of({ SKERRY_HOST: '::', SKERRY_CLIENT_PORT: '7120' })).toBe('ws://[::1]:7120');
    expect(of({ SKERRY_ADVERTISE_CLIENT_URL: 'wss://n1.example:443' })).toBe('wss://n1.example:443');
    expect(localNodeEndpoint({ ...node, SKERRY_TLS_CERT: 'n1.pem' })).toBe('wss://127.0.0.1:8000');
    expect(of({ SKERRY_CLIENT_PORT: 'tcp://10.96.0.7:7110' })).toBe('ws://127.0.0.1:8000');
    expect(withConfig({ endpoints: [file] }, (config) => of({}, { config }))).toBe(file);
    expect(() => of({ SKERRY_DATA: folder.path })).toThrow('no dev cluster is running');
    expect(() => resolveSettings({}, image)).toThrow(/^no endpoint is set.* --endpoint or SKERRY_ENDPOINTS/);
  });

  test('take the home region and failover from the flag, then the environment, then the config file', () => {
    withConfig({ endpoints: [file], home: 'south', failover: false }, (config) => {
      const of = (flags: ConnectionFlags, env: Record<string, string> = {}) => {
        const { home, failover } = resolveSettings({ config, ...flags }, env);
        return [home, failover];
      };
      expect(of({})).toEqual(['south', false]);
      expect(of({}, { SKERRY_HOME: 'west', SKERRY_FAILOVER: 'true' })).toEqual(['west', true]);
      expect(of({ home: 'east', failover: false }, { SKERRY_HOME: 'west', SKERRY_FAILOVER: '1' })).toEqual([
        'east',
        false,
      ]);
      expect(() => of({}, { SKERRY_FAILOVER: 'never' })).toThrow('SKERRY_FAILOVER must be true or false');
    });
    const { home, failover } = resolveSettings({ endpoint: [flag] }, {});
    expect([home, failover]).toEqual([null, true]);
  });

  test('resolve the output format without a cluster', () => {
    expect(resolveOutput({}, { SKERRY_DATA: '/nonexistent', SKERRY_OUTPUT: 'json' })).toBe('json');
  });

  test.each([
    [{ endpoint: [] }, 'unknown field endpoint'],
    [{ endpoints: 'ws://a:1' }, 'endpoints must be a list'],
    [{ output: 'yaml' }, 'output must be json or table'],
    [{ endpoints: ['ws://a:1'], failover: 'no' }, 'failover must be true or false'],
    [{ endpoints: ['ws://a:1'], home: 1 }, 'home must be the name of a region'],
    [{ regions: [] }, 'regions must list at least one region'],
    [{ regions: { north: [file] } }, 'regions must list at least one region'],
    [{ regions: [north, null] }, 'regions[1] must have only'],
    [{ regions: [{ ...north, endpoints: [] }] }, 'regions[0] must have only'],
    [{ regions: [{ ...north, home: true }] }, 'regions[0] must have only'],
    [{ regions: [north, north] }, 'regions lists north twice'],
    [{ regions: [north, { region: 'south', endpoints: ['s:1'] }] }, 's:1 is not an endpoint'],
    [{ regions: [north], endpoints: [file] }, 'endpoints and regions cannot be used together'],
    [[], 'must contain a JSON object'],
    [{ endpoints: ['http://a:1'] }, 'http://a:1 is not an endpoint'],
  ])('a config file of %j is refused', (content, message) => {
    withConfig(content, (config) => {
      expect(() => resolveSettings({ config }, { SKERRY_DATA: '/nonexistent' })).toThrow(message);
    });
  });

  test('a config file may have a byte-order mark and CRLF, and encoding and syntax errors name their line', () => {
    using folder = temporaryFolder();
    const config = join(folder.path, 'config.json');
    const endpointsOf = (content: Uint8Array): readonly string[] => {
      writeFileSync(config, content);
      return resolveSettings({ config }, {}).endpoints;
    };
    const text = `\uFEFF{\r\n  "endpoints": ["${file}"]\r\n}\r\n`;
    expect(endpointsOf(Buffer.from(text))).toEqual([file]);
    expect(() => endpointsOf(Buffer.from(text, 'utf16le'))).toThrow('line 1 is not UTF-8');
    expect(() => endpointsOf(Buffer.from('{\n"home": "z\u00fcrich"}', 'latin1'))).toThrow('line 2 is not UTF-8');
    expect(() => endpointsOf(Buffer.from('{\n"home": "eu",\n}'))).toThrow('in line 3, column 1');
    expect(() => endpointsOf(Buffer.from('{"home": "\\ud83d"}'))).toThrow('home contains an unpaired surrogate');
  });

  test('a missing config file is an error', () => {
    expect(() => resolveSettings({ config: '/nonexistent/x.json' }, {})).toThrow('cannot read the config file');
  });
});

describe('a profile with regions', () => {
  const all = [...north.endpoints, ...south.endpoints];
  const route = (flags: ConnectionFlags, env: Record<string, string> = {}): object =>
    withConfig({ regions: [north, south] }, (config) => routeOf(resolveSettings({ config, ...flags }, env)));

  test('has its first region as the home, and adds the other regions only for failover', () => {
    expect(route({})).toMatchObject({ home: 'north', endpoints: all });
    expect(route({ failover: false })).toMatchObject({ home: 'north', endpoints: north.endpoints });
  });

  test('selects a region by its name, and looks for an unlisted one through all others', () => {
    expect(route({ home: 'south' })).toMatchObject({ home: 'south', endpoints: ['ws://s:1', ...north.endpoints] });
    expect(route({ home: 'south', failover: false })).toMatchObject({ home: 'south', endpoints: south.endpoints });
    expect(route({ home: 'east', failover: false })).toMatchObject({ home: 'east', endpoints: all });
  });

  test('loses its home and its addresses to explicit endpoints', () => {
    expect(route({ endpoint: [flag] })).toMatchObject({ home: null, endpoints: [flag] });
    expect(route({}, { SKERRY_ENDPOINTS: environment })).toMatchObject({ home: null, endpoints: [environment] });
  });

  test('finds its CA after a move and through a link, whereas a file with endpoints looks in the working directory', () => {
    using folder = temporaryFolder();
    const at = (path: string): string => join(folder.path, path);
    const caOf = (path: string): unknown =>
      resolveSettings({ config: at(path), allowPlaintext: true }, {}).credentials.tls?.ca;
    mkdirSync(at('old'));
    writeFileSync(at('old/ca.pem'), '-----BEGIN beside');
    writeFileSync(at('old/regions.json'), JSON.stringify({ regions: [north], tlsCa: 'ca.pem' }));
    writeFileSync(at('old/endpoints.json'), JSON.stringify({ endpoints: [file], tlsCa: 'ca.pem' }));
    renameSync(at('old'), at('new'));
    symlinkSync(at('new/regions.json'), at('link.json'));
    expect([caOf('new/regions.json'), caOf('link.json')]).toEqual(['-----BEGIN beside', '-----BEGIN beside']);
    expect(() => caOf('new/endpoints.json')).toThrow('cannot read ca.pem');
  });
});

describe('an endpoint without TLS beside certificates', () => {
  function resolveWithCa(content: object, flags: ConnectionFlags = {}, env = {}): Settings {
    using folder = temporaryFolder();
    const tlsCa = join(folder.path, 'ca.pem');
    writeFileSync(tlsCa, '-----BEGIN CERTIFICATE-----');
    return withConfig({ ...content, tlsCa }, (config) => resolveSettings({ ...flags, config }, env));
  }

  test.each([
    { endpoints: [file] },
    { endpoints: ['wss://file:2', file] },
    { regions: [{ region: 'north', endpoints: ['wss://n:1'] }, south] },
  ])('is refused in %j', (content) => {
    expect(() => resolveWithCa(content)).toThrow(/ws:\/\/\w+:1 does not use TLS.*--allow-plaintext/);
  });

  test('is accepted by the flag, the environment or the config file', () => {
    const endpoints = [file];
    const accepted = [
      resolveWithCa({ endpoints }, { allowPlaintext: true }),
      resolveWithCa({ endpoints }, {}, { SKERRY_ALLOW_PLAINTEXT: 'true' }),
      resolveWithCa({ endpoints, allowPlaintext: true }),
    ];
    expect(accepted.map(({ credentials }) => credentials.allowPlaintext)).toEqual([true, true, true]);
    expect(() => resolveWithCa({ endpoints, allowPlaintext: 'false' })).toThrow('must be true or false');
  });
});

test('an access token that is an unexpanded variable is refused', () => {
  withConfig({ endpoints: [file], accessToken: '${ADMIN_TOKEN}' }, (config) => {
    expect(() => resolveSettings({ config }, {})).toThrow('the access token is an unexpanded variable');
  });
});
