import { describe, expect, test } from 'vitest';
import { cycleFindings, moduleFindings } from './modules.ts';
import { importsOf, layerFindings, manifestFindings, layerGraphProblems, type Layers } from './layers.ts';
import {
  defaultExportFindings,
  enumFindings,
  impureFindings,
  machinePathFindings,
  skippedTestFindings,
  socketFindings,
  sleepingTestFindings,
  suppressionFindings,
  testDirectoryFindings,
} from './rules.ts';
import type { Finding, SourceFile } from './source.ts';

const layers: Layers = {
  base: { pure: true, packages: [], externals: [] },
  raft: { pure: true, packages: ['base'], externals: [] },
  client: { packages: ['base'], externals: ['ws', '@scope/name'] },
};

function source(path: string, ...lines: string[]): SourceFile {
  return { path, text: `${lines.join('\n')}\n` };
}

function linesOf(findings: readonly Finding[]): number[] {
  return findings.map(({ line }) => line);
}

describe('modules', () => {
  const at = (path: string, ...imports: string[]): SourceFile =>
    source(`packages/store/raft/src/${path}`, ...imports.map((to) => `import type { A } from '${to}';`));

  test('an import cycle is reported, even through type imports, and two import paths to the same file are allowed', () => {
    const cycle = [at('a.ts', './b/c.ts'), at('b/c.ts', '../d.ts'), at('d.ts', './a.ts')];
    expect(cycleFindings(cycle).map(({ message }) => message)).toEqual(['import cycle: a.ts → b/c.ts → d.ts → a.ts']);
    expect(cycleFindings([at('a.ts', './b.ts', './c.ts'), at('b.ts', './c.ts'), at('c.ts')])).toEqual([]);
  });

  test('a cycle through .tsx files and a dynamic import is found at the import that closes it', () => {
    const app = source('packages/store/raft/src/app.tsx', "const view = import('./view.tsx');");
    expect(cycleFindings([app, at('view.tsx', './other.ts', './app.tsx')])).toEqual([
      { path: 'packages/store/raft/src/view.tsx', line: 2, message: 'import cycle: app.tsx → view.tsx → app.tsx' },
    ]);
  });

  test('an import may not go upward, and every file belongs to a module', () => {
    const declared: Layers = { raft: { packages: [], externals: [], modules: ['top.ts', 'middle', 'low'] } };
    const messages = (file: SourceFile): string[] => moduleFindings(file, declared).map(({ message }) => message);
    expect(messages(at('middle/a.ts', './b.ts', '../low/c.ts'))).toEqual([]);
    expect(messages(at('low/a.ts', '../middle/b.ts'))).toEqual([
      'low is below middle and may not import it: see infra/layers.json',
    ]);
    expect(messages(at('unlisted/a.ts'))).toHaveLength(1);
    expect(messages(at('low/a.test.ts', '../top.ts'))).toEqual([]);
  });
});

describe('the layer rules', () => {
  test('find every form of import, and none in comments', () => {
    const text =
      "import { a } from './a.ts';\n// import './no.ts'\nimport './b.ts';\nexport * from \"./c.ts\";\nawait import('./d.ts');\nimport {\n  e,\n} from './e.ts';\n";
    expect(importsOf(text).map(({ specifier }) => specifier)).toEqual([
      './a.ts',
      './b.ts',
      './c.ts',
      './d.ts',
      './e.ts',
    ]);
  });

  test.each([
    ['an import from a higher layer', "import { x } from '@skerry/client';", 'raft may not import client'],
    [
      'an import that bypasses the index',
      "import { x } from '@skerry/base/src/ids.ts';",
      'goes past the index.ts of base',
    ],
    ['a file of another package', "import { x } from '../../base/src/ids.ts';", 'leaves the package'],
    ['an undeclared Node.js module', "import { x } from 'node:fs';", 'raft may not import node:fs'],
    ['a type-only import of an undeclared dependency', "import type { x } from 'ws';", 'raft may not import ws'],
  ])('reject %s', (_, line, message) => {
    expect(layerFindings(source('packages/store/raft/src/a.ts', line), layers)).toEqual([
      { path: 'packages/store/raft/src/a.ts', line: 1, message: expect.stringContaining(message) as string },
    ]);
  });

  test('accept declared dependencies, and ignore tests', () => {
    const file = source(
      'packages/store/client/src/deep/a.ts',
      "import '@skerry/base';",
      "import '../b.ts';",
      "import '@scope/name/sub';",
    );
    expect(layerFindings(file, layers)).toEqual([]);
    expect(layerFindings(source('packages/store/raft/src/a.test.ts', "import 'vitest';"), layers)).toEqual([]);
  });

  test('reject a package without a layer, and a dependency that the layer graph lacks', () => {
    expect(layerFindings(source('packages/store/new/src/a.ts', ''), layers)[0]?.message).toContain(
      'not in infra/layers.json',
    );
    const manifest = source(
      'packages/store/raft/package.json',
      '{"dependencies":{"@skerry/base":"workspace:*","ws":"catalog:"}}',
    );
    expect(manifestFindings(manifest, layers).map(({ message }) => message)).toEqual([
      'raft may not depend on ws: see infra/layers.json',
    ]);
  });

  test('reject a graph with a cycle, a missing package, or a pure package that depends on an impure one', () => {
    expect(layerGraphProblems(layers)).toEqual([]);
    expect(
      layerGraphProblems({ a: { packages: ['b'], externals: [] }, b: { packages: ['a'], externals: [] } }),
    ).toContain('cycle: a → b → a');
    expect(layerGraphProblems({ a: { packages: ['gone'], externals: [] } })).toEqual([
      'a → gone, which does not exist',
    ]);
    expect(layerGraphProblems({ ...layers, base: { packages: [], externals: [] } })).toEqual([
      'raft is pure, base below it is not',
    ]);
  });
});

describe('rules', () => {
  test('a pure package may not use the clock, randomness or I/O', () => {
    const bad = [
      'const a = Date.now();',
      'x = Math.random();',
      'setTimeout(f, 1);',
      'process.exit();',
      'console.log(1);',
      'x = new Date();',
    ];
    expect(linesOf(impureFindings(source('packages/store/raft/src/a.ts', ...bad), layers))).toEqual([1, 2, 3, 4, 5, 6]);
    const good = [
      '// Date',
      "const a = 'Date.now()';",
      'this.process(x);',
      'interface A { readonly process: string }',
      'now.Date',
      'x = new Date(unixMs);',
    ];
    expect(impureFindings(source('packages/store/raft/src/a.ts', ...good), layers)).toEqual([]);
    expect(impureFindings(source('packages/store/client/src/a.ts', ...bad), layers)).toEqual([]);
  });

  test('only packages/shared/sockets may open sockets, except for browser code and tests', () => {
    const bad = [
      'const a = createServer(handler);',
      'await fetch(url);',
      'new WebSocket(url);',
      'tls.connect({});',
      "https.get('a');",
    ];
    expect(linesOf(socketFindings(source('packages/apps/server/src/a.ts', ...bad)))).toEqual([1, 2, 3, 4, 5]);
    const good = [
      '// fetch(url)',
      'makeServer(handler);',
      'this.fetch(a);',
      'new WebSocketServer({});',
      'cache.get(a);',
    ];
    expect(socketFindings(source('packages/apps/server/src/a.ts', ...good))).toEqual([]);
    for (const path of ['packages/shared/sockets/src/a.ts', 'packages/store/client/src/socket-browser.ts', 'test/a.ts'])
      expect(socketFindings(source(path, ...bad))).toEqual([]);
  });

  test('nothing is exported as default, except from configuration files', () => {
    const bad = ['export default 1;', 'export { a as default };', '// export default'];
    expect(linesOf(defaultExportFindings(source('a.ts', ...bad)))).toEqual([1, 2]);
    expect(defaultExportFindings(source('vitest.config.ts', ...bad))).toEqual([]);
  });

  test('there are no enums', () => {
    expect(
      linesOf(
        enumFindings(source('a.ts', 'enum A {}', 'export const enum B {}', 'const enumerate = 1;', '// enum C {}')),
      ),
    ).toEqual([1, 2]);
  });

  test('a skipped test needs a reason', () => {
    const bad = [
      "test.only('a', f);",
      "describe.skip('b', f);",
      "it.todo('c');",
      "test.skipIf(x)('d', f);",
      "test.concurrent.only('e', f);",
    ];
    expect(linesOf(skippedTestFindings(source('a.test.ts', ...bad))).toSorted()).toEqual([1, 2, 3, 4, 5]);
    const good = [
      '// Only Linux shows it.',
      "test.runIf(linux)('a', f);",
      "test.skip('b', f); // until part 2",
      "test.skipIf(x)('c (skipped without root)', f);",
      'a.only;',
    ];
    expect(skippedTestFindings(source('a.test.ts', ...good))).toEqual([]);
    expect(skippedTestFindings(source('a.test.ts', '// why', "test.only('a', f);"))).toHaveLength(1);
  });

  test('test code may not create temporary directories or remove directories recursively without the shared helper', () => {
    const lines = [
      'mkdtempSync(a);',
      'await fs.rm(a, {',
      '  recursive: true });',
      'rmSync(file);',
      'cpSync(a, b, { recursive: true });',
    ];
    for (const path of ['packages/store/a/src/b.test.ts', 'packages/store/a/src/testing/b.ts', 'test/scenarios/b.ts'])
      expect(linesOf(testDirectoryFindings(source(path, ...lines)))).toEqual([1, 2]);
    expect(testDirectoryFindings(source('packages/store/a/src/b.ts', ...lines))).toEqual([]);
  });

  test('a suppressed check needs a reason', () => {
    const off = 'disable-next-line';
    const bad = [`// eslint-${off} no-console`, `// oxlint-${off}`, `// @ts-${'ignore'}`, `// @ts-${'expect-error'}`];
    expect(linesOf(suppressionFindings(source('a.ts', ...bad)))).toEqual([1, 2, 3, 4]);
    const good = [
      `// eslint-${off} no-console -- it is the program's output`,
      `// @ts-${'expect-error'} the test is about a wrong type`,
    ];
    expect(suppressionFindings(source('a.ts', ...good))).toEqual([]);
  });

  test('machine-specific paths are reported', () => {
    const bad = ['work/main/a', 'root/x', 'home/someone/x', 'Users/someone/x'].map((path) => `see /${path}`);
    expect(linesOf(machinePathFindings(source('a.md', ...bad)))).toEqual([1, 2, 3, 4]);
    expect(
      machinePathFindings(source('a.md', 'see docs/work/x, /etc/hosts, https://example.com/home/a/b and ./root/x')),
    ).toEqual([]);
  });

  test('no test sleeps without a reason', () => {
    const bad = ['await new Promise((resolve) => setTimeout(resolve, 5));', 'await delay(10);'];
    expect(linesOf(sleepingTestFindings(source('a.test.ts', ...bad)))).toEqual([1, 2]);
    expect(
      sleepingTestFindings(source('a.test.ts', '// the kernel gives no event for this', 'await delay(10);')),
    ).toEqual([]);
    expect(sleepingTestFindings(source('a.ts', ...bad))).toEqual([]);
  });
});
