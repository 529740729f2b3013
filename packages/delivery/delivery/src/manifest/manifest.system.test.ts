import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { utf8Encode } from '@skerry/base';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Repository } from '../repository/repository-types.ts';
import { manifest, mistakesOf, read, services, writeTree } from '../testing/repositories.ts';
import { LocalValidator } from './local-validator.ts';
import { readRepository } from './read-repository.ts';

const root = writeTree({ ...services, '007/a': '', '1.10/a': '', 'bad.json': '\n{"type":"text"}', 'empty.json': '' });
const file = join(root, 'skerry.yaml');

function readText(text: string | Uint8Array): Promise<Repository> {
  writeFileSync(file, text);
  return readRepository(file);
}

const dataOf = ({ targets }: Repository): unknown =>
  targets.map((target) => Object.entries(target).filter(([, value]) => typeof value !== 'function'));

const validator = new LocalValidator();
const schema = validator.compile(readFileSync(new URL('../../../../../manifest.schema.json', import.meta.url), 'utf8'));
const fitsSchema = (text: string): boolean =>
  validator.check({ key: 'skerry.yaml', bytes: utf8Encode(text), secret: false }, [
    { name: '', format: 'yaml', schema },
  ]).length === 0;

const edited = (from: string | RegExp, to: string): string => manifest.replace(from, to);
const entry = (text: string): string => `targets:\n  - ${text.replaceAll('\n', '\n    ')}`;
const withOption = (text: string): string => `${text}\n${entry('prefix: a\nfrom: common')}`;

describe('manifests as people save them', () => {
  test.each([
    ['a byte-order mark', `\uFEFF${manifest}`],
    ['CRLF', manifest.replaceAll('\n', '\r\n')],
    ['CR alone', manifest.replaceAll('\n', '\r')],
    ['no final newline', manifest.trimEnd()],
    ['document markers', `---\n${manifest}...\n`],
    ['$schema', `$schema: node_modules/skerry/manifest.schema.json\n${manifest}`],
    ['no trailing slashes', edited(/\/(?=[,'\n])/g, '')],
    ['./ and doubled slashes', edited(/common\//g, './common//').replaceAll("'services", "'./services")],
    ['quoted percentages', edited(/\d+%/g, "'$&'")],
    ['spaces before % and units', edited(/(\d)([%ms])/g, '$1 $2')],
    ['stages as text', edited('[1, 25%, 100%]', "'1,25%, 100%'").replace('[100%]', '100%')],
    ['block lists', edited(/from: \[(.*), '(.*)', '(.*)'\]/g, 'from:\n      - $1\n      - $2\n      - $3')],
    [
      'anchors and merge keys',
      `x-all: &all { stages: [100%], bake: 1h }\nx-common: &common common/\n${edited(/\[common\//g, '[*common').replace('stages: [100%]', '<<: *all')}`,
    ],
  ])('%s: the result is the same, and the JSON Schema accepts it', async (_, text) => {
    expect(text).not.toBe(manifest);
    expect(dataOf(await readText(text))).toEqual(dataOf(await readText(manifest)));
    expect(fitsSchema(text)).toBe(true);
  });

  test('names that look like numbers keep their spelling', async () => {
    const text = entry('prefix: 1.50\nfrom: [007, 1.10]');
    expect((await readText(text)).targets).toMatchObject([{ prefix: '1.50/', directories: ['007/', '1.10/'] }]);
    expect(fitsSchema(text)).toBe(true);
  });

  test.each([
    '[region:north, 100%]',
    '[region: north, 100%]',
    '\n    - region: north\n    - 100%',
    'region:north,100%',
  ])('the stages %j name a region', async (stages) => {
    const text = withOption(`rollout:\n  stages: ${stages}`);
    expect((await readText(text)).targets[0]?.rollout).toEqual({ stages: [{ region: 'north' }, { percent: 100 }] });
    expect(fitsSchema(text)).toBe(true);
  });

  test('all rollout and schema options of the manifest are passed to the target', async () => {
    const text = withOption(`schemas: { b: { format: text, secret: true }, a: { file: ./services/cart/schema.json } }
rollout: { stages: 2, bake: 1.5s, deadline: 59m60s, tolerate: 10%, gate: ./gate, hold: true, untested: warn, includeUnhealthy: true }`);
    const [target] = (await readText(text)).targets;
    expect(target?.rollout).toEqual({
      stages: [{ count: 2 }],
      bakeMs: 1_500,
      deadlineMs: 3_600_000,
      tolerate: { percent: 10 },
      gate: './gate',
      hold: true,
      untested: 'warn',
      includeUnhealthy: true,
    });
    expect(target?.schemas).toEqual([
      { pattern: 'a', file: 'services/cart/schema.json', schema: '{}', format: null, secret: false },
      { pattern: 'b', file: null, schema: null, format: 'text', secret: true },
    ]);
    expect(fitsSchema(text)).toBe(true);
  });
});

describe('mistakes in a manifest', () => {
  const expectMistake = async (text: string | Uint8Array, line: number, message: string): Promise<void> => {
    const mistakes = await mistakesOf(readText(text));
    expect(mistakes).toEqual([expect.stringContaining(message)]);
    expect(mistakes[0]).toMatch(new RegExp(`^skerry.yaml:${line}: `));
  };

  test.each([
    [edited('prune', 'purne'), 1, 'unknown option "purne"; did you mean "prune"?'],
    [edited('schemas', 'schema'), 2, 'did you mean "schemas"?'],
    [edited('targets', 'target'), 4, 'did you mean "targets"?'],
    [edited('from', 'form'), 6, 'did you mean "from"?'],
    [edited('bake: 2m', 'include-unhealthy: true'), 3, 'did you mean "includeUnhealthy"?'],
    [edited('bake: 2m', 'bake:2m'), 3, 'needs a space after its colon'],
    [
      withOption('colour: red'),
      1,
      'use prune, exclude, bytes, schemas, unchecked, generated, unmanaged, rollout or targets',
    ],
    [withOption('stages: [1]'), 1, 'belongs under "rollout"'],
    [withOption('from: common'), 1, 'belongs directly in an entry of "targets"'],
    [edited('bake: 2m', 'prune: true'), 3, 'belongs at the top level, or'],
    [withOption('parallel: 4'), 1, 'pass --parallel on the command line'],
    [entry('prefix: a\nfrom: common\ndrift: keep'), 4, 'pass --drift'],
    [withOption('prune: yes'), 1, 'must be true or false'],
    [withOption('exclude:'), 1, '"exclude" has no value'],
    [withOption('rollout: true'), 1, 'or false'],
    [withOption('schemas: [a.json]'), 1, 'a mapping from patterns to schemas'],
    [withOption('schemas: { a: { format: yml } }'), 1, 'did you mean "yaml"?'],
    [edited('2m', '120'), 3, 'needs a unit, as in 120s'],
    [edited('2m', '2min'), 3, 'with the units'],
    [edited('2m', '0s'), 3, 'a positive duration'],
    [edited('25%', '0.25'), 3, 'the stage "0.25" must be'],
    [edited('bake: 2m', 'tolerate: -1'), 3, 'a count, or a percentage'],
    [edited('bake: 2m', "gate: ' '"), 3, '"gate" is empty'],
    [entry('prefix: a\nfrom: []'), 3, 'an empty list'],
    [entry('prefix: a'), 2, '"from" is missing'],
    [entry('prefix: {service}\nfrom: common'), 2, "write '{service}' in quotes"],
    [entry("prefix: 'a/{service}'\nfrom:\n  - {service}"), 4, "write '{service}' in quotes"],
    ['targets: { prefix: a, from: common }', 1, 'entries start with "- prefix:"'],
    ['targets: []', 1, 'an empty list'],
    ['- prefix: a', 1, 'a mapping with "targets"'],
    ['# Nothing yet.\n', 1, 'the manifest is empty'],
  ])('the reader and the JSON Schema refuse a wrong form (%#): line $1, $2', async (text, line, message) => {
    await expectMistake(text, line, message);
    expect(fitsSchema(text)).toBe(false);
  });

  const bomb = Array.from({ length: 9 }, (_, at) => `x-${at + 1}: &a${at + 1} [${`*a${at}, `.repeat(9)}]\n`).join('');

  test.each([
    [edited("'services/{service}/prod/'", 'services/{service}/prod/'), 9, 'needs quotes'],
    [entry("prefix: 'a/{s}'\nfrom: [services/{s}]"), 3, 'needs quotes'],
    [entry("prefix: {s}/a\nfrom: 'services/{s}'"), 2, 'needs quotes'],
    [entry("prefix: 'a/{s}'\nfrom:\n  - {s}/shop/"), 4, 'needs quotes'],
    [edited("'**app.yaml'", '**app.yaml'), 2, 'needs quotes'],
    [withOption('schemas:\n  **app.yaml: {}'), 2, 'needs quotes'],
    [withOption('exclude:\n  - *.md'), 2, 'needs quotes'],
    [withOption('exclude: [a, !keep.md]'), 1, 'needs quotes'],
    [withOption('exclude: ‘*.md’'), 1, 'typographic quotes'],
    [edited('    rollout', '\trollout'), 7, 'in column 1: Tabs are not allowed'],
    [edited('    rollout', '\u00a0\u00a0\u00a0\u00a0rollout'), 8, 'not valid YAML'],
    [edited('prune: ', 'prune:\u00a0'), 1, 'not valid YAML'],
    [`\`\`\`yaml\n${manifest}`, 1, 'not valid YAML'],
    [`<<<<<<< HEAD\nbytes: true\n=======\n>>>>>>> main\n${manifest}`, 1, 'not valid YAML'],
    [edited('  - prefix: prod', '   - prefix: prod'), 8, 'not valid YAML'],
    [`${manifest}prune: false`, 10, 'duplicate key: "prune"'],
    [`${manifest}---\nprune: false`, 11, 'a second YAML document'],
    [Buffer.from(`\uFEFF${manifest}`, 'utf16le'), 1, 'not UTF-8 text; save it as UTF-8'],
    [Buffer.from(manifest, 'utf16le'), 1, 'not UTF-8 text'],
    [Buffer.from(`${manifest}# é`, 'latin1'), 10, 'not UTF-8 text'],
    [`x-0: &a0 a\n${bomb}${manifest}`, 8, 'aliases that expand'],
    [edited('prod/{service}', 'prod/{servce}'), 8, 'unknown variable {servce}; did you mean {service}?'],
    [edited('{service}/schema', '{env}/schema'), 2, 'unknown variable {env}; use {service}, or'],
    [edited('{service}/base', '{team}/base'), 6, 'unknown variable {team}'],
    [edited('prod/{service}', 'prod/${service}'), 8, 'without "$"'],
    [edited('prod/{service}', 'prod/*'), 8, 'use a variable'],
    [edited('prod/{service}', 'prod'), 8, 'must use {service}'],
    [edited('prod/{service}', './prod/{service}'), 8, 'not a path'],
    [entry("prefix: 'a/{s}'\nfrom: 'services/x{s}'"), 3, 'a whole segment'],
    [edited('common/', 'comon/'), 6, 'comon/ matches no directory; did you mean common/?'],
    [edited("/prod/'", "/production/'"), 9, 'matches no directory'],
    [entry('prefix: a\nfrom: common/log.json'), 3, 'is a file'],
    [entry('prefix: a\nfrom: services\\shop'), 3, 'backslash'],
    [edited('**app.yaml', '*.{yaml,yml}'), 2, 'cannot list alternatives'],
    [edited('**app.yaml', './app.yaml'), 2, 'write "app.yaml"'],
    [withOption('unmanaged: overrides/'), 1, 'write "overrides/**"'],
    [withOption('schemas: { a: none.json }'), 1, 'the schema none.json does not exist'],
    [withOption('schemas: { a: bad.json }'), 1, 'the schema bad.json cannot be used: line 2: /type'],
    [withOption('schemas: { a: empty.json }'), 1, 'is empty'],
    [
      withOption(`schemas: { ${Array.from({ length: 101 }, (_, at) => `a${at}: {}`).join(', ')} }`),
      1,
      '100 schemas, not 101',
    ],
    [edited('[1, 25%, 100%]', '[50%, 25%]'), 3, 'larger than the one before'],
    [edited('bake: 30s', 'deadline: 30s'), 7, 'must be longer than the bake time'],
    [withOption('rollout: { bake: 2m }'), 1, '"bake" has no effect without "stages"'],
    [edited('prod/{service}', 'staging/{service}'), 8, 'line 5 also has the prefix staging/shop/'],
    [
      `${manifest}  - { prefix: a, from: common }\n  - { prefix: a/, from: common }`,
      11,
      'line 10 also has the prefix a/',
    ],
    [`${manifest}  - { prefix: prod, from: common }`, 8, 'prod/shop/ lies inside prod/ (line 10)'],
  ])('the reader names the cause (%#): line $1, $2', async (text, line, message) => {
    await expectMistake(text, line, message);
  });

  test('one run reports mistakes of every kind, in the order of their lines', async () => {
    const text = `prune: maybe
schemas: { '**.json': none.json }
prune: true
targets:
  - { prefix: a, from: [comon], paralel: 2 }
  - prefix: a/{s}
    from: ['services/{s}']`;
    const lines = (await mistakesOf(readText(text))).map((mistake) => Number(mistake.split(':')[1]));
    expect(lines).toEqual([1, 2, 3, 5, 5, 6, 6]);
  });

  test('the schemas of a target are refused if together they exceed 512,000 bytes', async () => {
    const tree = { 'common/a': '', 'big.json': JSON.stringify({ description: 'x'.repeat(300_000) }) };
    expect(await mistakesOf(read(withOption('schemas: { a: big.json, b: big.json }'), tree))).toEqual([
      expect.stringMatching(/can take 512000 bytes together, but these take 600\d+: big.json/),
    ]);
  });

  test('the error for a missing manifest suggests other file names and flags', async () => {
    const missing = (tree: Record<string, string>): Promise<unknown> =>
      mistakesOf(readRepository(join(writeTree(tree), 'skerry.yaml')));
    expect(await missing({})).toEqual([
      expect.stringMatching(/does not exist.*skerry.yml.*--file.*DIRECTORY --prefix/),
    ]);
    expect(await missing({ 'skerry.yml': '' })).toEqual([expect.stringContaining('pass --file skerry.yml')]);
    expect(await missing({ 'skerry.yaml/a': '' })).toEqual([expect.stringContaining('is a directory')]);
  });

  test('a pattern of exclude with many wildcards is matched within the time limit', async () => {
    const text = withOption(`exclude: '${'**/a/'.repeat(15)}b'`);
    expect(await mistakesOf(read(text, { [`common/${'a/'.repeat(60)}c`]: '' }))).toEqual([]);
  });

  const variables = (stem: string, count: number): string[] =>
    Array.from({ length: count }, (_, at) => `{${stem}${at}}`);
  const longName = (letter: string): string => `{${letter.repeat(2_000)}}`;
  test.each([
    [
      '2,000 variables',
      entry(`prefix: '${variables('x', 2_000).join('/')}'\nfrom: '${variables('y', 2_000).join('/')}'`),
      'at most 32 variables',
    ],
    [
      'many unknown variables',
      entry(`prefix: '{s}'\nfrom: 'services/{s}'\nexclude: ['${variables('x', 5_000).join("', '")}']`),
      'unknown variable {x0}',
    ],
    [
      'long names',
      entry(`prefix: '${longName('x')}'\nfrom: '${longName('y')}'\nexclude: [${`'${longName('x')}',`.repeat(100)}]`),
      'unknown variable {xxx',
    ],
    ['duplicate keys', withOption('x-a: 1\n'.repeat(50_000)), 'keep only one'],
  ])('a manifest with %s is refused quickly', async (_, text, expected) => {
    const before = process.cpuUsage();
    const mistakes = await mistakesOf(readText(text));
    expect(mistakes[0]).toContain(expected);
    // Quadratic work takes over ten seconds.
    expect(process.cpuUsage(before).user / 1e6).toBeLessThan(8);
  });

  test('a randomly corrupted manifest is either read, or refused with line numbers', async () => {
    const words =
      `{ } [ ] , : - * ** & ! # ' " | > ? % .. / \\ ~ <<: &a *a {service} {x} null true 1e999 .inf !!set !!binary
      __proto__ constructor place prefix: from: exclude: schemas: rollout: unmanaged: --- [z-a] \0 \u001b \t \r`.split(
        /[ \n]+/,
      );
    const edit = fc.tuple(fc.nat(), fc.constantFrom('', ' ', '\n', '\n    ', ...words), fc.nat(2));
    const tokens = `exclude: ['*.md']\n${manifest}  - { prefix: prod/shop, from: common }`.split(/(?<=[ \n/'])/);
    const outcomes = new Set<boolean>();
    const property = fc.asyncProperty(fc.array(edit, { minLength: 1, maxLength: 3 }), async (edits) => {
      const text = edits
        .reduce((all, [at, word, removed]) => all.toSpliced(at % all.length, removed, word), tokens)
        .join('');
      const mistakes = await mistakesOf(readText(text));
      for (const mistake of mistakes) expect(mistake).toMatch(/^skerry.yaml:[1-9]\d*: \P{Cc}+$/u);
      outcomes.add(mistakes.length === 0);
    });
    await fc.assert(property, { numRuns: 150 });
    expect(outcomes.size).toBe(2);
  });
});
