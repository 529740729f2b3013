import { expect, test } from 'vitest';
import { ConfigError, loadConfig } from '../config/config.ts';
import { exposureWarning } from './exposure.ts';

test('a node on a non-loopback address warns if access control or TLS is off', () => {
  for (const host of ['127.0.0.1', 'localhost', '::1', '127.1.2.3'])
    expect(exposureWarning({ host, tlsCert: null }, { hasRules: false })).toBeNull();
  const said = exposureWarning({ host: '0.0.0.0', tlsCert: null }, { hasRules: false });
  expect(said).toMatch(/listens on 0\.0\.0\.0, and access control is off.*; TLS is off/);
  expect(exposureWarning({ host: '10.0.0.1', tlsCert: null }, { hasRules: true })).toMatch(/and TLS is off/);
  expect(exposureWarning({ host: '10.0.0.1', tlsCert: 'a.pem' }, { hasRules: true })).toBeNull();
  expect(exposureWarning({ host: '127.0.0.1.example.com', tlsCert: null }, { hasRules: true })).not.toBeNull();
});

test('the setting secure refuses a non-loopback address without TLS', () => {
  const file = { node: 'a', region: 'north', dataFolder: '/nowhere', bootstrap: ['a'], secure: true };
  expect(loadConfig({ file }).secure).toBe(true);
  expect(() => loadConfig({ file: { ...file, host: '10.0.0.1' } })).toThrow(ConfigError);
  expect(() => loadConfig({ file: { ...file, host: '10.0.0.1' } })).toThrow(
    /secure: requires TLS because 10\.0\.0\.1 is not a loopback address: set tlsCa/,
  );
});
