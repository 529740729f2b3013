import { describeConfig } from '@skerry/server';
import { expect, test } from 'vitest';
import { settingsPage } from '../../infra/generate/settings.ts';

test('the settings page lists each setting once, with the essential ones first and those for tuning last', () => {
  const page = settingsPage(describeConfig());
  const names = [...page.matchAll(/^- `(dataFolder|tlsCa|weight|tombstoneKeepMs)`/gm)].map(([, name]) => name);
  expect(names).toEqual(['dataFolder', 'tlsCa', 'weight', 'tombstoneKeepMs']);
});

test('the settings page omits internal tuning values, and says that they may change', () => {
  const page = settingsPage(describeConfig());
  expect(page).not.toMatch(/tickMs|peerLimits|journalFileBytes/);
  expect(page).toContain('may change or disappear in any release');
});

test('the settings page fails to generate when a setting has no description, or a description has no setting', () => {
  const settings = describeConfig();
  const blank = settings.map((setting) => (setting.field === 'zone' ? { ...setting, description: '' } : setting));
  expect(() => settingsPage(blank)).toThrow('The setting zone has no description');
  const parts = [{ name: 'newMs', default: 1, reloads: false }];
  const replaced = settings.map((setting) => (setting.field === 'timing' ? { ...setting, parts } : setting));
  expect(() => settingsPage(replaced)).toThrow('describes timing.storageStallMs, which is not a setting');
});
