import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAst } from 'rolldown/parseAst';
import { expect, test } from 'vitest';
import { repository } from './project.ts';

const read = (path: string): string => readFileSync(join(repository, path), 'utf8');

/** The packages, as `name version`, that the bundler's comments name in the JavaScript of a directory of `dist`. */
function bundledIn(directory: string): string[] {
  const files = readdirSync(join(repository, 'dist', directory), { recursive: true, encoding: 'utf8' });
  const found = files
    .filter((file) => /\.[cm]?js$/.test(file))
    .flatMap((file) => [
      ...read(join('dist', directory, file)).matchAll(/^\/\/ node_modules\/\.pnpm\/(.+?)@([^/_]+)/gm),
    ])
    .map(([, name = '', version]) => `${name.replace('+', '/')} ${version}`);
  return [...new Set(found)];
}

const inNodeCode = (): string[] => [...bundledIn('skerry'), ...bundledIn('library')];
const noticed = (): string[] => read('dist/skerry/notices.txt').match(/^[@a-z]\S* \d+\.\d+\.\S+(?=: )/gm) ?? [];

test('notices.txt has the licenses of the packages in the program, the library and the console', () => {
  expect(inNodeCode().length).toBeGreaterThan(50);
  expect(noticed()).toEqual(expect.arrayContaining(inNodeCode()));
  for (const name of ['preact', 'uplot', '@zag-js/tree-view', '@automerge/automerge'])
    expect(read('dist/skerry/notices.txt')).toMatch(new RegExp(`^${name} \\S+: MIT\\n(.*\\n){1,6}.*Copyright`, 'm'));
});

test('the CycloneDX SBOM lists the same packages', () => {
  const { bomFormat, components } = JSON.parse(read('dist/skerry/sbom.cdx.json')) as {
    bomFormat: string;
    components: { name: string; version: string; purl: string }[];
  };
  expect(bomFormat).toBe('CycloneDX');
  expect(components.map(({ name, version }) => `${name} ${version}`)).toEqual(noticed());
  expect(components.map(({ purl }) => purl)).toContainEqual(expect.stringMatching(/^pkg:npm\/%40zag-js\/tree-view@\d/));
});

test('no declared dependency is also bundled into the code that Node.js runs', () => {
  const { dependencies } = JSON.parse(read('package.json')) as { dependencies: object };
  expect(inNodeCode().filter((id) => (id.split(' ')[0] ?? '') in dependencies)).toEqual([]);
});

test.each(['recipes', 'express', 'config'])(
  '@skerry/%s bundles no third-party code, so it needs no notices',
  (name) => {
    expect(bundledIn(name)).toEqual([]);
  },
);

test.each([
  ['client', 'ws'],
  ['delivery', 'yaml'],
  ['testing', 'yaml'],
])('@skerry/%s bundles only %s, and has its license and an SBOM', (name, bundled) => {
  const [id = '', ...others] = bundledIn(name);
  expect([id.split(' ')[0], ...others]).toEqual([bundled]);
  expect(read(`dist/${name}/notices.txt`)).toMatch(new RegExp(`^${id}: \\w+\\n\\nCopyright`, 'm'));
  expect(JSON.parse(read(`dist/${name}/sbom.cdx.json`))).toMatchObject({
    metadata: { component: { name: `@skerry/${name}` } },
    components: [{ name: bundled }],
  });
});

test.each(['client/client.js', 'client/browser/client.js', 'library/dist.js', 'library/browser/dist.js'])(
  'dist/%s imports Automerge only inside try, where bundlers treat it as optional',
  (file) => {
    const program = parseAst(read(`dist/${file}`));
    const outsideTry = JSON.stringify(program, (key, value: unknown) =>
      key === 'block' || typeof value === 'bigint' ? undefined : value,
    );
    expect(read(`dist/${file}`)).toContain('import("@automerge/');
    expect(outsideTry.match(/"value":"@automerge\/[^"]*"/g)).toBeNull();
  },
);

test('@skerry/express declares the versions of its middleware, from the oldest that is tested', () => {
  const oldest = (name: string): string => new RegExp(`npm:${name}@(.+)`).exec(read('pnpm-workspace.yaml'))![1]!;
  expect(JSON.parse(read('dist/express/package.json'))).toMatchObject({
    peerDependencies: {
      'express-session': `^${oldest('express-session')}`,
      'express-rate-limit': `^${oldest('express-rate-limit')} || ^8.0.0`,
    },
    peerDependenciesMeta: { 'express-session': { optional: true }, 'express-rate-limit': { optional: true } },
  });
});

test('@skerry/testing exports only its main entry, and takes the client from the application', () => {
  const { exports, peerDependencies } = JSON.parse(read('dist/testing/package.json')) as Record<
    'exports' | 'peerDependencies',
    object
  >;
  expect(Object.keys(exports)).toEqual(['.', './package.json']);
  expect(Object.keys(peerDependencies)).toEqual(['@skerry/client']);
});

test.each(['testing', 'library/testing'])(
  'the test cluster in dist/%s contains no client, server or simulator, and imports nothing for disks, ports or processes',
  (directory) => {
    const code = read(`dist/${directory}/testing.js`);
    const packages = new Set(code.match(/(?<=^\/\/ packages\/\w+\/)[\w-]+/gm));
    expect(packages).toContain('replica');
    expect(['client', 'server', 'simulator'].filter((name) => packages.has(name))).toEqual([]);
    const imports = Array.from(code.matchAll(/^import .*"(?:node:)?(.+)";$/gm), ([, name = '']) => name);
    expect(imports).toContain('crypto');
    expect(imports.filter((name) => /^(fs|net|tls|http|ws|child_process|worker_threads|lmdb)/.test(name))).toEqual([]);
  },
);
