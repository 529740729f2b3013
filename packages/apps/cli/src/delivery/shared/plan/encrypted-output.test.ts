import type { ChangeStatus, TargetPlan } from '@skerry/delivery';
import { describe, expect, test } from 'vitest';
import { repositoryPlanJson } from '../repository/output/plan-json.ts';
import { repositoryPlanText } from '../repository/output/plan-text.ts';
import { changesJson, changesText } from '../rollout/changes-text.ts';
import { ageFile, ciphertextPattern, sopsFile } from '../../../testing/encrypted-files.ts';
import { repositoryPlan, targetPlan, times, type ChangeInput } from '../../../testing/repository-plans.ts';
import { planJson, planText } from './plan-output.ts';
import type { OutputOptions } from './plan-wording.ts';

const before = sopsFile(['password', 'token'], ['age1alice', 'age1bob']);
const after = sopsFile(['password', 'user'], ['age1alice', 'age1carol'], 'BBBB');
const rotation = { path: 'db.sops.yaml', from: before, to: after };
const plaintext = 'password: hunter2\n';
const labels = { from: 'stored', to: 'candidate' };

const planOf = (...changes: ChangeInput[]): TargetPlan => targetPlan('p/', changes);
const linesOf = (change: ChangeInput): string[] => planText(planOf(change).plan, 'table', {}).split('\n').slice(3, -3);

function rolloutChangesOf({ plan }: TargetPlan): ChangeStatus[] {
  const rest = { action: 'update', hidden: false, omitted: false } as const;
  return plan.entries.map(({ key, stored, file }) => ({ key, from: stored?.value ?? null, to: file, ...rest }));
}

type Print = (target: TargetPlan, options: OutputOptions) => string;

const texts = Object.entries<Print>({
  'the table of a prefix': ({ plan }, options) => planText(plan, 'table', options),
  'the Markdown of a prefix': ({ plan }, options) => planText(plan, 'markdown', options),
  'the table of a repository': (target, options) => repositoryPlanText(repositoryPlan([target]), 'table', options),
  'the Markdown of a repository': (target, options) =>
    repositoryPlanText(repositoryPlan([target]), 'markdown', options),
  'the text of a rollout': (target, options) => changesText(rolloutChangesOf(target), labels, options),
});

const documents = Object.entries<Print>({
  'the JSON of a prefix': ({ plan }, options) => JSON.stringify(planJson(plan, options)),
  'the JSON of a repository': (target, options) =>
    JSON.stringify(repositoryPlanJson(repositoryPlan([target]), options)),
  'the JSON of a rollout': (target, options) => JSON.stringify(changesJson(rolloutChangesOf(target), options)),
});

const encryptedChanges = planOf(
  rotation,
  { path: 'new.age', to: ageFile },
  { path: 'old.sops.json', from: before },
  { path: 'drifted.sops.yaml', action: 'drift', from: before, to: after },
  { path: 'orphan.age', action: 'orphan', from: ageFile },
);

test.each(texts)(
  '%s names the changed fields and recipients of an encrypted file, and omits the ciphertext even with showSecrets',
  (_, print) => {
    for (const showSecrets of [false, true]) {
      const text = print(encryptedChanges, { showSecrets });
      expect(text).toContain('-recipient age1bob\n+recipient age1carol\n-field token\n+field user\n');
      expect(text).toContain(`Encrypted with age: ${ageFile.length} bytes`);
      expect(text).not.toMatch(ciphertextPattern);
    }
  },
);

test.each(documents)(
  '%s describes encrypted files, and includes their ciphertext only with showSecrets',
  (_, print) => {
    const encrypted = {
      format: 'sops',
      from: { encrypted: true, bytes: before.length },
      to: { encrypted: true, bytes: after.length },
      fields: { added: ['user'], removed: ['token'], addedCount: 1, removedCount: 1 },
      recipients: { added: ['age1carol'], removed: ['age1bob'], addedCount: 1, removedCount: 1 },
    };
    expect(print(encryptedChanges, {})).toContain(`true,"encrypted":${JSON.stringify(encrypted)}`);
    expect(print(encryptedChanges, {})).not.toMatch(ciphertextPattern);
    expect(print(encryptedChanges, { showSecrets: true })).toContain(`"to":${JSON.stringify(after)}`);
  },
);

describe.each([...texts, ...documents])('%s', (_, print) => {
  test('never shows plaintext that is in a file named like a SOPS or age file, and says that the file is not encrypted', () => {
    const changes: ChangeInput[] = [
      { path: 'db.sops.yaml', to: plaintext },
      { path: 'db.sops.yaml', from: plaintext, to: after },
      { path: 'db.sops.yaml', from: before, to: before.replace('{', '{"added": "hunter2",') },
      { path: 'db.sops.yaml', to: 'password: [hunter2' },
      { path: 'db.sops.env', action: 'drift', from: 'PASSWORD=hunter2', to: 'hunter2' },
      { path: 'key.sops.pem', from: 'hunter2' },
      { path: 'key.age', from: 'hunter2', to: ageFile },
      { path: 'key.age', from: ageFile, to: `${ageFile}hunter2` },
    ];
    for (const change of changes) {
      const text = print(planOf(change), { showSecrets: true });
      expect(text).toMatch(/is not encrypted with (SOPS|age): it /);
      expect(text).not.toContain('hunter2');
      expect(text).not.toMatch(ciphertextPattern);
    }
  });

  test('hides the plain file that an encrypted file replaces, but no other file', () => {
    for (const created of [
      { path: 'db.sops.yaml', to: after },
      { path: 'db.yaml.age', to: ageFile },
    ]) {
      const target = planOf({ path: 'db.yaml', from: plaintext }, created, { path: 'eu/db.yaml', to: 'pool: 7' });
      expect(print(target, {})).not.toContain('hunter2');
      expect(print(target, {})).toContain('pool: 7');
      expect(print(target, { showSecrets: true })).toContain('hunter2');
    }
  });
});

test.each([
  ['is unchanged', { unchanged: new Map([['db.sops.yaml', 'hash']]) }],
  ['was refused', { problems: [{ key: 'p/db.sops.yaml', message: 'not encrypted' }] }],
  ['has no file', { unmanagedKeys: ['p/db.yaml.age'] }],
])('a plan hides a plain file whose encrypted twin %s', (_, rest) => {
  const { plan } = targetPlan('p/', [{ path: 'db.yaml', from: plaintext }], { plan: rest });
  expect(planText(plan, 'table', {})).toContain('The values are hidden');
});

test('a plan hides a deleted plaintext file whose encrypted copy is in another directory, but shows a new file of the same name', () => {
  const { plan } = planOf(
    { path: 'north/db.yaml', from: plaintext },
    { path: 'default/db.sops.yaml', to: after },
    { path: 'test/db.yaml', to: 'host: localhost' },
  );
  expect(planText(plan, 'table', {})).not.toContain('hunter2');
  expect(planText(plan, 'table', {})).toContain('+host: localhost');
});

test('for a re-encrypted file with the same fields, a plan shows the sizes and does not say whether values changed', () => {
  expect(linesOf({ ...rotation, to: before.replaceAll('data:AAAA', 'data:BBBBBBBB') })).toEqual([
    `Encrypted with SOPS: ${before.length} bytes, then ${before.length + 12} bytes`,
    'No field or recipient was added or removed',
  ]);
});

test('a secret schema does not hide the description of an encrypted file', () => {
  expect(linesOf({ ...rotation, secret: true })).toContain('+field user');
});

test('an ordinary key that ends with .age keeps its diff, and its values in JSON', () => {
  const plan = planOf({ path: 'cache.max.age', from: '60', to: '3600' });
  expect(planText(plan.plan, 'table', {})).toContain('+3600');
  expect(planJson(plan.plan, {})).toMatchObject({ entries: [{ secret: false, from: '60', to: '3600' }] });
  expect(changesText(rolloutChangesOf(plan), labels, {})).toContain('+3600');
});

test.each([
  ['age', before, 'age'],
  ['sops', ageFile, 'SOPS'],
] as const)("a file that an operator's schema of the format %s refuses is never shown", (format, to, name) => {
  const message = `the value is not encrypted with ${name}: it is something else`;
  const violation = { schema: format, path: '', line: null, rule: 'encryption', message, encryption: format };
  const problems = [{ key: 'p/db', message: 'invalid', violation }];
  const { plan } = targetPlan('p/', [{ path: 'db', to, secret: true }], { plan: { problems } });
  const text = planText(plan, 'table', { showSecrets: true });
  expect(text).toContain('The new value is not encrypted as required');
  const json = JSON.stringify(planJson(plan, { showSecrets: true }));
  expect(json).toContain(`"format":"${format}"`);
  expect(text + json).not.toMatch(ciphertextPattern);
});

test('a plan lists the recipients of an encrypted file before its fields, and truncates long names and long lists', () => {
  const to = sopsFile(
    times(70, (at) => `f${at}`),
    [`age1${'x'.repeat(2_000)}end`],
  );
  const lines = linesOf({ path: 'db.sops.json', to });
  expect(lines[1]).toBe(`+recipient age1${'x'.repeat(95)}…${'x'.repeat(97)}end`);
  expect(lines.slice(2)).toEqual([...times(50, (at) => `+field f${at}`), 'and 20 more added']);
});

test('the name of a field cannot control the terminal or end its Markdown block', () => {
  const { plan } = planOf({ path: 'db.sops.json', to: sopsFile(['\u001b[2J\n```\n# title'], ['age1alice']) });
  const text = planText(plan, 'markdown', {});
  expect(text).toMatch(/^````diff\n(.*\n){4}\+field .*\[2J.*```.*# title\n````\n/m);
  expect(text).not.toContain('\u001b');
});

test('a repository plan does not reveal whether two targets have the same plaintext in a file that should be encrypted', () => {
  const print = (other: string): string => {
    const targets = [plaintext, other].map((to, at) => targetPlan(`p${at}/`, [{ path: 'db.sops.yaml', to }]));
    return repositoryPlanText(repositoryPlan(targets), 'table', { showSecrets: true });
  };
  expect(print('password: another\n')).toBe(print(plaintext));
});

test('a plan shows the diff of a schema even if its key pattern ends with .age', () => {
  const wanted = [{ pattern: 'a.age', format: null, schema: 'type: object\n', secret: false }];
  const target = targetPlan('p/', [], { plan: { schemas: { stored: [], version: null, wanted } } });
  expect(repositoryPlanText(repositoryPlan([target]), 'table', {})).toContain('+type: object');
});
