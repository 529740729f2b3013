import { beforeEach, describe, expect, test } from 'vitest';
import { NodeAccess } from '../../../node/src/policies/node-access.ts';
import { ConfigError, loadConfig, type ServerConfig } from '../config/config.ts';
import { Origins } from '../network/origins.ts';
import { reload, applyReloadable, type ReloadTargets } from './reload.ts';
import { capturingLog } from '../../../node/src/testing/logs.ts';
import { accessPartsOf } from './access-parts.ts';

const file = { node: 'a', region: 'north', dataFolder: 'a', bootstrap: ['a'] };
const load = (change: object): ServerConfig => loadConfig({ file: { ...file, ...change } });

let lines: string[];
let parts: ReloadTargets;

beforeEach(() => {
  lines = [];
  const [config, log] = [load({ bootstrapToken: 'the-first-of-the-tokens' }), capturingLog(lines)];
  parts = {
    config,
    log,
    certificates: null,
    access: new NodeAccess(config, accessPartsOf(config, log), () => ({
      clusterVersion: 8,
      awaitsOtherRegions: false,
    })),
    origins: new Origins([]),
  };
});

test('a settings reload applies a changed limit, but keeps the old value of settings that need a restart, such as a port', () => {
  const { config } = parts;
  const held = config.clientLimits;
  const next = load({
    bootstrapToken: config.bootstrapToken,
    clientPort: 9,
    clientLimits: { pingMs: 70, frameBytesMax: 3_000_000 },
  });
  expect(applyReloadable(config, next)).toEqual({
    taken: ['clientLimits.pingMs'],
    kept: ['clientPort', 'clientLimits.frameBytesMax'],
  });
  expect(held).toMatchObject({ pingMs: 70, frameBytesMax: 4 * 1_024 * 1_024 });
  expect(config.clientPort).toBe(7_110);
});

describe('a reload', () => {
  const page9 = { headers: { origin: 'https://app.example', host: '10.0.0.1:7110' }, socket: {} };

  test('applies immediately to connected callers, and logs the changed settings', async () => {
    const old = parts.access.table.callerOf('the-first-of-the-tokens');
    expect([old.problem(), parts.origins.classify(page9)]).toEqual([null, 'foreign']);
    const change = {
      bootstrapToken: 'the-next-of-the-tokens',
      allowedOrigins: ['https://app.example'],
      logLevel: 'warn',
    };
    await reload(parts, async () => load({ ...change, partitions: 2 }));
    expect([old.rights(), parts.origins.classify(page9)]).toEqual([null, 'listed']);
    expect(parts.access.table.callerOf('the-next-of-the-tokens').problem()).toBeNull();
    expect(parts.log.level).toBe('warn');
    expect(lines.map((line) => (JSON.parse(line) as { msg: string }).msg)).toEqual([
      'settings reloaded: allowedOrigins, bootstrapToken, logLevel',
      'these changed settings require a restart: partitions',
    ]);
    // Audit entries are logged at any log level.
    parts.access.audit.write('anna', 'looked');
    expect(lines).toHaveLength(3);
  });

  test('with invalid settings changes nothing, and logs the reason', async () => {
    const before = structuredClone(parts.config);
    await reload(parts, async () => load({ logLevel: 'loud', allowedOrigins: ['*'] }));
    expect(parts.config).toEqual(before);
    expect(lines.join()).toContain('keeping the previous ones: invalid configuration: logLevel');
    await reload(parts, () => Promise.reject(new ConfigError(['a.json: there is no such file'])));
    expect(lines[1]).toContain('a.json: there is no such file');
  });
});
