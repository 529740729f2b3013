import { expect, test } from 'vitest';
import { configuredRelease } from './cluster-version.ts';
import { loadConfig } from './config.ts';

function releaseOf(clusterVersion: unknown): number | null {
  const file = { node: 'a', region: 'r', dataFolder: '/data/a', bootstrap: ['a'], clusterVersion };
  return configuredRelease(loadConfig({ file }).clusterVersion);
}

test('clusterVersion is optional, and a value below the previous release selects that release', () => {
  expect([undefined, '0.3', '0.7', '0.8', '0.9'].map(releaseOf)).toEqual([null, 8, 8, 8, 9]);
});

test.each(['0.10', '0.80', '0.08', '1.0', '0.9.0', 0.9])('clusterVersion %j is refused', (version) => {
  expect(() => releaseOf(version)).toThrow('clusterVersion: must be the text "0.8" or "0.9"');
});
