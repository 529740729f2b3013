import { expect, test } from 'vitest';
import { readSource } from './source.ts';

interface Manifest {
  readonly version: string;
  readonly dependencies: Readonly<Record<string, string>>;
}

// The scripts install with pnpm, which never updates npm's lockfile.
test('package-lock.json has the version and the dependencies of package.json', () => {
  const manifest = JSON.parse(readSource('package.json').text) as Manifest;
  const { packages } = JSON.parse(readSource('package-lock.json').text) as { packages: Record<string, Manifest> };
  expect(packages['']?.version).toBe(manifest.version);
  expect(packages['']?.dependencies).toEqual(manifest.dependencies);
});
