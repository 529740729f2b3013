import { describeConfig } from '@skerry/server';
import { expect, test } from 'vitest';
import { settingsPage } from '../../infra/generate/settings.ts';

test('the settings page lists each setting once, with the essential ones first and those for tuning last', () => {
  const page = settingsPage(describeConfig());
  const names = [...page.matchAll(/^- `(dataFolder|tlsCa|weight|tickMs)`/gm)].map(([, name]) => name);
  expect(names).toEqual(['dataFolder', 'tlsCa', 'weight', 'tickMs']);
});

test('the settings page fails to generate when a setting has no description', () => {
  const settings = describeConfig();
  expect(settingsPage(settings)).toContain('- `tickMs` (`10`): ');
  const blank = settings.map((setting) => (setting.field === 'zone' ? { ...setting, description: '' } : setting));
  expect(() => settingsPage(blank)).toThrow('The setting zone has no description');
  const parts = [{ name: 'newMs', default: 1, reloads: false }];
  const added = settings.map((setting) => (setting.field === 'timing' ? { ...setting, parts } : setting));
  expect(() => settingsPage(added)).toThrow('The setting timing.newMs has no description');
});
