import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { flagsOfVersion } from './server-flags.ts';

it('this version of Node.js has its flags, and the end of a burst restores their defaults', () => {
  const options = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  const defaults = new Map(
    Array.from(options.matchAll(/default: (--[\w-]+)=(\d+)/g), ([, name, value]) => [name, value]),
  );
  const { always, bursts } = flagsOfVersion(Number.parseInt(process.versions.node, 10));
  for (const flag of always) expect(defaults.get(flag.split('=')[0]), flag).toBeDefined();
  for (const [name, { usual }] of Object.entries(bursts)) expect(defaults.get(name), name).toBe(String(usual));
});
