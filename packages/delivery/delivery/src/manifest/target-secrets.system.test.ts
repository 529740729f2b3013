import { expect, test, vi } from 'vitest';
import { ageSample, sopsJsonSample, sopsYamlSample } from '../../../../../test/support/encrypted-samples.ts';
import { apply } from '../apply.ts';
import { checkRepository } from '../repository/check.ts';
import { planTarget } from '../repository/plan-target.ts';
import { connectToNewNode } from '../testing/clients.ts';
import { mistakesOf, read, targetOf, type Tree } from '../testing/repositories.ts';

const manifestWith = (options: string): string => `targets: [{ prefix: a/, from: [one, two], ${options} }]`;
const base: Tree = { 'one/.gitkeep': '', 'two/.gitkeep': '', 'port.json': '{"required":["port"]}' };
const noMetadata = 'the file is not encrypted with SOPS: it has no SOPS metadata';

async function problemsOf(options: string, tree: Tree): Promise<string[]> {
  const checks = checkRepository(await read(manifestWith(options), { ...base, ...tree }));
  return checks.flatMap(({ problems }) => problems.map(({ message }) => message));
}

test('an encrypted file needs no "bytes" option and is exempt from schemas, but .sops.yaml is checked as an ordinary file', async () => {
  const tree = {
    'one/db.sops.yaml': sopsYamlSample(),
    'one/tls.yaml.age': ageSample(),
    'one/app.sops.toml': sopsJsonSample(),
    'one/.sops.yaml': 'creation_rules: []',
  };
  expect(await problemsOf("schemas: { '**': port.json }", tree)).toEqual([
    expect.stringMatching(/^one\/\.sops\.yaml, line 1: .*port/),
  ]);
});

test.each(['', "unchecked: '**'", "schemas: { '**': { format: text } }", 'bytes: true'])(
  'a file that is named like a SOPS or age file must be encrypted, with the manifest options {%s}',
  async (options) => {
    expect(await problemsOf(options, { 'one/db.sops.yaml': 'a: hunter2', 'two/key.age': 'hunter2' })).toEqual([
      `one/db.sops.yaml: ${noMetadata}`,
      'two/key.age: the file is not encrypted with age: it has no age header',
    ]);
  },
);

test('files with equal content are each validated by their own extension', async () => {
  expect(await problemsOf('', { 'one/a.sops.yaml': sopsYamlSample(), 'one/b.sops.json': sopsYamlSample() })).toEqual([
    expect.stringMatching(/^one\/b.sops.json, line 1: .* not valid JSON$/),
  ]);
});

test('a schema with the format sops or age requires encryption under any file name, and accepts no JSON Schema', async () => {
  const tree = { 'one/s/a.yaml': 'a: hunter2', 'one/s/b.yaml': sopsYamlSample(), 'one/s/c.toml': sopsJsonSample() };
  expect(await problemsOf("schemas: { 's/*': { format: sops } }", tree)).toEqual([`one/s/a.yaml: ${noMetadata}`]);
  expect(await mistakesOf(read(manifestWith("schemas: { '*': { format: age, file: port.json } }"), base))).toEqual([
    expect.stringContaining('the format age takes no JSON Schema'),
  ]);
});

test('files that decrypt to one name are refused, unless they are in different layers', async () => {
  const tree = {
    'one/db.yaml': 'a: |hunter2',
    'two/db.sops.yaml': sopsYamlSample(),
    'two/eu/db.yaml': 'a: 1',
    'one/tls.age': ageSample(),
    'two/tls/key': '',
  };
  expect(await problemsOf('', tree)).toEqual([
    'one/tls.age is a file, but two/tls/key makes tls a directory; rename one of them',
    'one/db.yaml and two/db.sops.yaml would each be delivered as db.yaml; keep only one',
  ]);
});

test('a file that should be encrypted but is not is never sent or planned, its key is not pruned, and skipSchema cannot force the apply', async () => {
  const tree = { 'one/key.age': 'hunter2', 'one/db.yaml': 'a: hunter2', 'two/db.sops.yaml': sopsYamlSample() };
  const db = await connectToNewNode();
  const planOf = async (files: Tree) => {
    const target = targetOf(await read(manifestWith('prune: true'), { ...base, ...files }), 'a/');
    return (await planTarget(db, target, { checkout: null })).plan;
  };
  await apply(db, await planOf({ 'one/key.age': ageSample(), 'one/db.yaml': 'a: old' }));
  const validate = vi.spyOn(db, 'validate');
  const plan = await planOf(tree);
  const sent = validate.mock.calls.flatMap(([values]) => values.filter(({ value }) => value !== null));
  expect(sent.map(({ key }) => key)).toEqual(['a/db.sops.yaml']);
  expect(plan.entries.filter(({ action }) => action !== 'create')).toEqual([]);
  expect(plan.problems).toHaveLength(2);
  await expect(apply(db, plan, { skipSchema: true })).rejects.toMatchObject({ code: 'INVALID' });
});
