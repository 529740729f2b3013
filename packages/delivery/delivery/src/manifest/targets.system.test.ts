import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { utf8Decode, utf8Encode } from '@skerry/base';
import { describe, expect, test } from 'vitest';
import type { Repository } from '../repository/repository-types.ts';
import { manifest, mistakesOf, read, services, targetOf, writeTree } from '../testing/repositories.ts';
import { readRepository } from './read-repository.ts';

const orderOf = ({ targets }: Repository): string[] => targets.map(({ entry, prefix }) => `${entry} ${prefix}`);
const single = (options: string): string => `targets: [{ prefix: a/, from: [one, two], ${options} }]`;
const perDirectory = "targets: [{ prefix: 'p/{name}', from: 'd/{name}' }]\n";

describe('targets', () => {
  test('the last path in "from" determines the variables, and files in later directories override those in earlier ones', async () => {
    const repository = await read(manifest, { ...services, 'services/.old/prod/a': '', 'services/README': '' });
    expect(orderOf(repository)).toEqual(['0 staging/cart/', '0 staging/shop/', '1 prod/shop/']);
    const prod = targetOf(repository, 'prod/shop/');
    expect(utf8Decode(prod.files.get('app.yaml') as Uint8Array)).toBe('port: 2');
    expect(prod).toMatchObject({
      variables: { service: 'shop' },
      prune: true,
      directories: ['common/', 'services/shop/base/', 'services/shop/prod/'],
      sources: new Map([
        ['log.json', 'common/log.json'],
        ['app.yaml', 'services/shop/prod/app.yaml'],
      ]),
      schemas: [{ pattern: '**app.yaml', file: 'services/shop/schema.json', format: null, secret: false }],
      problems: [],
    });
    expect([...targetOf(repository, 'staging/shop/').files.keys()]).toEqual(['log.json', 'app.yaml']);
  });

  test('a path in "from" may be missing for every target of its entry, if its pattern matches some other directory', async () => {
    const text = "targets: [{ prefix: 'p/{s}', from: ['d/{s}/base', 'd/{s}/prod'] }]";
    expect(orderOf(await read(text, { 'd/a/prod/x': '', 'd/b/base/x': '' }))).toEqual(['0 p/a/']);
  });

  test('an entry that redefines a target inherits its variables but not its options, and keeps the order of targets with those variables', async () => {
    const staging = '  - { prefix: staging/shop, from: common }\n';
    const prod = "  - { prefix: prod/shop, from: ['services/{service}/base', common] }\n";
    const replaced = await read(manifest + staging);
    expect(orderOf(replaced)).toEqual(['0 staging/cart/', '0 staging/shop/', '1 prod/shop/']);
    expect(targetOf(replaced, 'staging/shop/')).toMatchObject({
      directories: ['common/'],
      rollout: { bakeMs: 120_000 },
      schemas: [{ file: 'services/shop/schema.json' }],
    });
    const after = async (text: string): Promise<string[]> =>
      orderOf(await read(text)).filter((each) => each.includes('shop'));
    expect(await after(manifest + prod)).toEqual(['0 staging/shop/', '2 prod/shop/']);
    expect(await after(manifest + staging + prod)).toEqual(['2 staging/shop/', '3 prod/shop/']);
    expect(await after(manifest + prod + staging)).toEqual(['0 staging/shop/', '2 prod/shop/']);
    expect(await after(manifest.replace('targets:\n', `targets:\n${prod}`))).toEqual([
      '1 staging/shop/',
      '2 prod/shop/',
    ]);
  });

  test('a default schema whose path uses a variable that the target lacks is dropped, but is an error if a file matches its pattern', async () => {
    expect(targetOf(await read(`${manifest}  - { prefix: edge, from: common }`), 'edge/').schemas).toEqual([]);
    expect(await mistakesOf(read(`${manifest}  - { prefix: edge, from: services/shop/base }`))).toEqual([
      expect.stringMatching(/^skerry.yaml:10: edge\/ has no variable \{service\}.* app.yaml .*its own "schemas"/),
    ]);
  });

  test.each(['*', '{name}', '[a]', '!a', '#a', 'a?', '$&', 'a b ', 'a\\b', '007', '__proto__'])(
    'the directory name %s is literal text in prefixes and patterns',
    async (name) => {
      const options = "exclude: '{name}'\nunmanaged: '{name}'\nrollout: { stages: 1, gate: 'echo {name}' }";
      const target = targetOf(await read(perDirectory + options, { [`d/${name}/x`]: '' }), `p/${name}/`);
      const paths = [name, 'a', 'ab', 'x'];
      expect([paths.filter(target.isExcluded), paths.filter(target.isUnmanaged)]).toEqual([[name], [name]]);
      expect(target.rollout.gate).toBe('echo {name}');
    },
  );

  test('a directory name cannot become a wildcard in a stored schema', async () => {
    expect(await mistakesOf(read(`${perDirectory}schemas: { '{name}.json': {} }`, { 'd/*/x': '' }))).toEqual([
      expect.stringMatching(/:2: for p\/\*\/.* wildcard/),
    ]);
  });
});

describe('options', () => {
  test('rollout options merge field by field, and flags come last', async () => {
    const text = `${manifest}    rollout: { hold: true }\n  - { prefix: edge, from: common, rollout: false }`;
    const stages = [{ count: 1 }, { percent: 25 }, { percent: 100 }];
    expect((await read(text)).targets.slice(1).map(({ rollout }) => rollout)).toStrictEqual([
      { stages: [{ percent: 100 }], bakeMs: 30_000 },
      { stages, bakeMs: 120_000, hold: true },
      {},
    ]);
    const flagged = await read(text, services, { prune: false, rollout: { bakeMs: 5, hold: undefined } });
    expect(flagged.targets.slice(2)).toMatchObject([{ prune: false, rollout: { stages, bakeMs: 5, hold: true } }, {}]);
    // A protection can give this target a rollout, which must then obey the flags.
    expect(targetOf(flagged, 'edge/').rollout).toEqual({ bakeMs: 5 });
    expect(targetOf(await read(text, services, { rollout: { stages: [] } }), 'prod/shop/').rollout).toEqual({});
  });

  test('rollout flags of the command are validated only against the selected targets', async () => {
    const rollout = { deadlineMs: 60_000 };
    expect(await mistakesOf(read(manifest, services, { rollout }))).toEqual([
      expect.stringMatching(/:3: with the flags of this command, the deadline/),
    ]);
    expect(await mistakesOf(read(manifest, services, { rollout, only: ['staging'] }))).toEqual([]);
  });

  test("a target's exclude replaces the default, and the flag adds to it", async () => {
    const tree = { 'one/a.md': '', 'one/b.txt': '', 'two/c': '', 'two/d': '' };
    const repository = await read(`exclude: '*.md'\n${single("exclude: ['*.txt', ./c]")}`, tree, { exclude: ['d'] });
    expect([...targetOf(repository, 'a/').files.keys()]).toEqual(['a.md']);
  });

  test.each([
    [['prod/shop'], ['prod/shop/']],
    [['prod/shop/**'], ['prod/shop/']],
    [['staging/*'], ['staging/cart/', 'staging/shop/']],
    [['staging/'], ['staging/cart/', 'staging/shop/']],
    [['*/shop/'], ['staging/shop/', 'prod/shop/']],
    [
      ['prod', '**cart'],
      ['staging/cart/', 'prod/shop/'],
    ],
  ])('the option `only` with %j selects %j', async (only, prefixes) => {
    const { targets } = await read(manifest, services, { only });
    expect(targets.map(({ prefix }) => prefix)).toEqual(prefixes);
  });

  test('each pattern of the option `only` must select a target', async () => {
    expect(await mistakesOf(read(manifest, services, { only: ['prod', 'prod/sohp', 'pro', ''] }))).toEqual([
      '--only "prod/sohp" matches no prefix; did you mean prod/shop/?',
      '--only "pro" matches no prefix; choose from staging/cart/, staging/shop/ or prod/shop/',
      expect.stringContaining('--only "" matches no prefix'),
    ]);
  });

  test('a prefix in the option `only` causes no warning', async () => {
    const only = ['prod/shop/', 'staging/*/', 'prod/**/'];
    expect((await read(manifest, services, { only })).patternWarnings).toBeUndefined();
  });

  test('the files and schemas of other targets are not read, but their prefixes are checked', async () => {
    const counts: number[] = [];
    const tree = { ...services, 'services/cart/schema.json': '{' };
    const repository = await read(manifest, tree, { only: ['prod'], onProgress: (count) => counts.push(count) });
    expect(counts).toEqual([1, 2, 3]);
    const prefixes = [
      'staging/cart/',
      'prod/shop/',
      'prod/cart/',
      'staging/old/',
      'prod/a/b/',
      'prod/.a/',
      'x/prod/a/',
    ];
    expect(prefixes.filter(repository.hasTarget)).toEqual(['staging/cart/', 'prod/shop/']);
    expect(prefixes.filter(repository.isAbandoned)).toEqual(['prod/cart/']);
    const nested = `${manifest}  - { prefix: staging/cart/a, from: common }`;
    expect(await mistakesOf(read(nested, services, { only: ['prod'] }))).toEqual([expect.stringContaining('nested')]);
  });
});

describe('files', () => {
  test('a file that cannot be used is a problem of its target, and its key is not pruned', async () => {
    const tree = {
      'one/big': 'small',
      'one/replaced': Uint8Array.of(0xff),
      'one/sites': '',
      'two/big': 'x'.repeat(300),
      'two/gone': { link: 'nowhere' },
      'two/latin': Uint8Array.of(0x0a, 0xe9),
      'two/replaced': '',
      'two/sites/a': '',
    };
    const target = targetOf(await read(single(''), tree, { valueBytesMax: 299 }), 'a/');
    expect(target.problems.map(({ key, message }) => `${key} ${message}`)).toEqual([
      'a/big two/big: too large (300 bytes, limit 299); to leave it out, add it to "exclude"',
      expect.stringContaining('a/gone two/gone: a broken symbolic link'),
      expect.stringMatching(/^a\/latin two\/latin: line 2 is not UTF-8 .*"bytes: true"/),
      'a/sites one/sites is a file, but two/sites/a makes sites a directory; rename one of them',
    ]);
    expect(target.files.has('big')).toBe(false);
    expect(['big', 'gone/a', 'latin', 'replaced'].filter(target.isExcluded)).toEqual(['big', 'gone/a', 'latin']);
    expect(targetOf(await read(single('bytes: true'), tree), 'a/').files.has('latin')).toBe(true);
    const { problems } = targetOf(await read(single(''), tree, { valueBytesMax: 150 }), 'a/');
    expect(problems.at(-1)).toMatchObject({ key: 'a/', message: expect.stringContaining('too many files') });
  });

  test('the manifest, .gitkeep and .git are never keys', async () => {
    const tree = {
      '.git/config': '',
      'd/.gitkeep': '',
      'd/run': '',
      config: { link: '.git/config' },
      copy: { link: 'skerry.yaml' },
    };
    const root = writeTree({ ...tree, 'skerry.yaml': 'targets: [{ prefix: a, from: . }]' });
    chmodSync(join(root, 'd/run'), 0o755);
    expect((await readRepository(join(root, 'skerry.yaml'))).targets).toMatchObject([
      { sources: new Map([['d/run', 'd/run']]), executables: ['d/run'], directories: ['./'], problems: [] },
    ]);
  });

  test('a shared file is read once for all targets', async () => {
    const counts: number[] = [];
    const text = `exclude: '{service}.md'\n${manifest}`;
    const { targets } = await read(text, services, { onProgress: (count) => counts.push(count) });
    expect(counts).toEqual([1, 2, 3, 4]);
    expect(new Set(targets.map(({ files }) => files.get('log.json'))).size).toBe(1);
  });
});

describe('the bounds of a repository', () => {
  const tree = {
    'private/schema.json': '{}',
    'repo/.git/config': '{}',
    'repo/common/a': '',
    'repo/deploy/own/shared': { link: '../../common' },
    'repo/deploy/leaky/key': { link: '../../../private/schema.json' },
    'repo/deploy/out': { link: '../../private' },
    'repo/deploy/history': { link: '../.git' },
    'repo/deploy/broken': { link: 'nowhere' },
    'repo/deploy/other.yaml': { link: '../../private/schema.json' },
  };
  const readWith = (options: string, prefix = 'a'): Promise<Repository> => {
    const root = writeTree({ ...tree, 'repo/deploy/skerry.yaml': `targets: [{ prefix: '${prefix}', ${options} }]` });
    return readRepository(join(root, 'repo/deploy/skerry.yaml'));
  };

  test('paths and links may lead anywhere in the checkout', async () => {
    const { sources } = targetOf(await readWith('from: [../common, own]'), 'a/');
    expect(Object.fromEntries(sources)).toEqual({ a: '../common/a', 'shared/a': 'own/shared/a' });
  });

  test.each([
    ['from: [../../private, own]', '../../private/ leaves the repository'],
    ['from: ../../repo/common', 'leaves the repository'],
    ['from: own/../../../private', 'leaves the repository'],
    ['from: /etc', 'absolute path'],
    ['from: C:\\config', 'absolute path'],
    ['from: ~/config', 'absolute path'],
    ['from: out', 'out/ follows a symbolic link that leaves the repository'],
    ['from: ../.git', 'version control data'],
    ['from: history', 'version control data'],
    ['from: [broken, own]', 'broken symbolic link'],
    ['from: own, schemas: { a: ../../private/schema.json }', 'leaves the repository'],
    ['from: own, schemas: { a: out/schema.json }', 'leaves the repository'],
    ['from: own, schemas: { a: { file: leaky/key } }', 'leaves the repository'],
    ['from: own, schemas: { a: history/config }', 'version control data'],
  ])('%s is refused', async (options, message) => {
    expect(await mistakesOf(readWith(options))).toEqual([expect.stringContaining(message)]);
  });

  test('a path variable that matches a symbolic link leading out of the checkout is an error', async () => {
    expect(await mistakesOf(readWith("from: '{name}'", '{name}'))).toContainEqual(
      expect.stringMatching(/out\/ follows .* leaves/),
    );
  });

  test('a linked file outside the checkout is not read, even if it is the manifest', async () => {
    const { files, problems } = targetOf(await readWith('from: leaky'), 'a/');
    expect([files.size, problems[0]?.message]).toEqual([
      0,
      expect.stringMatching(/^leaky\/key: .* outside the repository/),
    ]);
    expect(await mistakesOf(readRepository(join(writeTree(tree), 'repo/deploy/other.yaml')))).toEqual([
      expect.stringContaining('leaves the repository'),
    ]);
  });

  test("outside of a checkout, the repository is the manifest's directory", async () => {
    const root = writeTree({ 'common/a': '', 'deploy/skerry.yaml': 'targets: [{ prefix: a, from: ../common }]' });
    expect(await mistakesOf(readRepository(join(root, 'deploy/skerry.yaml')))).toEqual([
      expect.stringContaining('outside of a git checkout'),
    ]);
  });
});

describe("the local check of a target's files", () => {
  test("applies the target's schemas, named with its prefix, and checks only the syntax of other JSON, YAML and TOML files", async () => {
    const repository = await read(`unchecked: ['templates/**']\n${manifest}`);
    const check = (prefix: string, path: string, text: string): unknown =>
      targetOf(repository, prefix).check(path, utf8Encode(text));
    for (const prefix of ['staging/shop/', 'prod/shop/'])
      expect(check(prefix, 'eu/app.yaml', '\nport: x')).toMatchObject([
        { schema: `${prefix}**app.yaml`, path: '/port', line: 2 },
      ]);
    expect(check('staging/cart/', 'eu/app.yaml', '\nport: x')).toEqual([]);
    for (const path of ['a.json', 'a.YML', 'a.toml'])
      expect(check('prod/shop/', path, '[')).toMatchObject([{ schema: '', rule: 'syntax' }]);
    for (const path of ['a.conf', 'templates/a.json']) expect(check('prod/shop/', path, '[')).toEqual([]);
    for (const path of ['app.yaml', 'templates/app.yaml', 'skerry/lock/app.yaml'])
      expect(check('prod/shop/', path, '[')).toMatchObject([{ schema: 'prod/shop/**app.yaml', rule: 'syntax' }]);
  });

  test('never quotes a secret, even if it quoted the same content for a key that is not secret', async () => {
    const tree = { 'one/a': '', 'two/a': '', 's.yaml': 'type: object' };
    const schemas = "schemas: { '**': { file: s.yaml, format: yaml }, 'keys/*': { format: text, secret: true } }";
    const { check, isSecret } = targetOf(await read(single(schemas), tree), 'a/');
    const value = utf8Encode('{ hunter2: 1, hunter2: 2 }');
    const verdicts = [check('a', value), check('a', value, { secret: true }), check('keys/a', value)];
    expect(verdicts.map(([violation]) => violation?.message.includes('hunter2'))).toEqual([true, false, false]);
    expect(['a', 'keys/a'].filter(isSecret)).toEqual(['keys/a']);
  });
});
