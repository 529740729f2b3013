import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { listFiles, readSource } from './source.ts';

interface Manifest {
  readonly version: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

const readJson = <T>(path: string): T => JSON.parse(readSource(path).text) as T;

const manifest = readJson<Manifest>('package.json');
const { catalog } = parse(readSource('pnpm-workspace.yaml').text) as { catalog: Record<string, string> };
const npmLock = readJson<{ packages: Record<string, Manifest> }>('package-lock.json');
const pnpmLock = parse(readSource('pnpm-lock.yaml').text) as {
  importers: Record<string, unknown>;
  packages: Record<string, unknown>;
};

test('the catalog pins an exact version of every dependency', () => {
  expect(Object.entries(catalog).filter(([, version]) => !/^(npm:.+@)?\d+\.\d+\.\d+$/.test(version))).toEqual([]);
});

test('the packages of the workspace take every version from the catalog', () => {
  const members = listFiles().filter((path) => path.replace(/\/package\.json$/, '') in pnpmLock.importers);
  expect(members).toContain('packages/store/storage-lmdb/package.json');
  const strays = members.flatMap((path) => {
    const { dependencies, devDependencies } = readJson<Manifest>(path);
    return Object.entries({ ...dependencies, ...devDependencies })
      .filter(([, version]) => version !== 'catalog:' && version !== 'workspace:*')
      .map(([name]) => `${path}: ${name}`);
  });
  expect(strays).toEqual([]);
});

// npm installs these for a tarball. It cannot read the catalog, from which the archive and the image get them.
test('package.json has the versions of the catalog', () => {
  expect(catalog).toMatchObject({ ...manifest.dependencies });
});

// The scripts install with pnpm, which never updates npm's lockfile.
test('package-lock.json has the version and the dependencies of package.json', () => {
  expect(npmLock.packages['']?.version).toBe(manifest.version);
  expect(npmLock.packages['']?.dependencies).toEqual(manifest.dependencies);
});

test('package-lock.json has only versions that pnpm-lock.yaml has too', () => {
  const locked = Object.entries(npmLock.packages).flatMap(([path, { version }]) =>
    path === '' ? [] : `${path.split('node_modules/').at(-1)}@${version}`,
  );
  expect(locked.filter((name) => !(name in pnpmLock.packages))).toEqual([]);
});

test.each(['package-lock.json', 'pnpm-lock.yaml'])('%s names no registry, so it works with any mirror', (path) => {
  expect(readSource(path).text.match(/\b(?:resolved"|tarball): .*/g)).toBeNull();
});
