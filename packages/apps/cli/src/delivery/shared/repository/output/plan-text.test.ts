import { expect, test } from 'vitest';
import { repositoryPlan, targetPlan, times } from '../../../../testing/repository-plans.ts';
import { repositoryCheckJson, repositoryPlanJson } from './plan-json.ts';
import { refusalMarkdown, repositoryCheckText, repositoryPlanText } from './plan-text.ts';

const shared = { path: 'log.yaml', from: 'level: info\n', to: 'level: warn\n', source: 'common/log.yaml' };
const schema = { pattern: '**app.yaml', format: null, schema: 'type: object\n', secret: true };
const wanted = { ...schema, schema: 'type: array\n', secret: false };
const changedBy = { author: 'alice', message: 'hotfix', timeMs: 0 };

const example = repositoryPlan(
  [
    targetPlan('staging/cart/', [shared]),
    targetPlan('staging/idle/', [], { plan: { unchanged: new Map([['a', 'hash']]) } }),
    targetPlan('prod/cart/', [shared, { path: 'limit', action: 'drift', from: '9', to: '5', changedBy }], {
      target: { variables: { service: 'cart' }, rollout: { stages: [{ count: 1 }, { percent: 100 }], hold: true } },
      unknownKeys: ['prod/cart/override'],
      warnings: ['a rollout is open'],
    }),
    targetPlan('prod/shop/', [{ path: 'old', action: 'orphan', from: 'x' }], {
      target: { schemas: [{ ...wanted, file: 'shop/schema.yaml' }], rollout: { stages: [{ count: 1 }] } },
      plan: { schemas: { stored: [schema], version: '1', wanted: [wanted] } },
    }),
  ],
  {
    commit: { hash: 'abcdef12'.repeat(5), subject: 'Log less', timeMs: 0, parents: [], modified: false },
    abandoned: ['prod/old one/'],
  },
);

test('on a terminal, a plan shows the changes first, then the findings that need a decision, and the summary last', () => {
  expect(repositoryPlanText(example, 'table', {})).toMatchInlineSnapshot(`
    "update schema prod/shop/**app.yaml
    From: shop/schema.yaml
    It no longer marks the values as secret.
    --- prod/shop/**app.yaml (stored)
    +++ prod/shop/**app.yaml (file)
    -type: object
    +type: array

    update log.yaml in 2 targets
    Targets: staging/cart/, prod/cart/
    From: common/log.yaml
    --- log.yaml (stored)
    +++ log.yaml (file)
    -level: info
    +level: warn

    not pruned
    The file is gone or excluded. --prune deletes the key if the file is gone.
    prod/shop/old

    warnings
    prod/cart/: a rollout is open

    drift prod/cart/limit
    From: files/prod/cart/limit
    Written outside of apply by alice at 1970-01-01T00:00:00.000Z: hotfix
    --- prod/cart/limit (stored)
    +++ prod/cart/limit (file)
    -9
    +5

    unknown keys
    These keys have no file, and apply leaves them. Add a file, delete the key, or match it with unmanaged in the manifest.
    prod/cart/override

    abandoned prefixes
    These prefixes were applied, but have no directory. To delete their recorded keys and schemas, run:
    skerry apply --remove 'prod/old one/'

    TARGET         PLAN                                              ROLLOUT
    prod/cart/     1 to update, 1 drifted, 1 unknown key, 1 warning  in stages 1, 100%, then held
    staging/cart/  1 to update                                       directly
    prod/shop/     1 not pruned, 1 schema change                     directly

    Plan for 4 targets (3 with changes): 2 to update, 1 drifted, 1 not pruned, 1 schema change, 1 unknown key, 1 warning, 1 abandoned prefix, 1 unchanged
    Commit abcdef1: Log less
    Apply skips a target with drift, unless you pass --drift keep or --drift overwrite.
    "
  `);
});

test('in Markdown, a plan shows the summary first, then the findings that need a decision, and the changes last', () => {
  const lines = repositoryPlanText(example, 'markdown', {}).split('\n');
  expect(lines.filter((line) => /^(Plan|\||#|\*)/.test(line))).toMatchInlineSnapshot(`
    [
      "Plan for 4 targets (3 with changes): 2 to update, 1 drifted, 1 not pruned, 1 schema change, 1 unknown key, 1 warning, 1 abandoned prefix, 1 unchanged",
      "| Target | Plan | Rollout |",
      "| --- | --- | --- |",
      "| \`prod/cart/\` | 1 to update, 1 drifted, 1 unknown key, 1 warning | in stages \`1, 100%\`, then held |",
      "| \`staging/cart/\` | 1 to update | directly |",
      "| \`prod/shop/\` | 1 not pruned, 1 schema change | directly |",
      "#### warnings",
      "#### drift \`prod/cart/limit\`",
      "#### unknown keys",
      "#### abandoned prefixes",
      "#### update schema \`prod/shop/**app.yaml\`",
      "#### update \`log.yaml\` in 2 targets",
      "#### not pruned",
    ]
  `);
});

test('a plan without findings is one line', () => {
  const plan = repositoryPlan([targetPlan('a/', [], { plan: { unchanged: new Map([['x', 'hash']]) } })]);
  expect(repositoryPlanText(plan, 'table', {})).toBe('Plan for 1 target: no changes, 1 unchanged\n');
});

test('the JSON plan has every target, with its variables, sources and schema changes', () => {
  expect(repositoryPlanJson(example, {})).toMatchObject({
    commit: { subject: 'Log less', time: '1970-01-01T00:00:00.000Z' },
    totals: { targets: 4, changedTargets: 3, update: 2, drift: 1, orphan: 1, schemas: 1, unknownKeys: 1 },
    abandoned: ['prod/old one/'],
    targets: [
      { entries: [{ key: 'staging/cart/log.yaml', to: 'level: warn\n', source: 'common/log.yaml' }] },
      { prefix: 'staging/idle/', entries: [], schemas: [] },
      { variables: { service: 'cart' }, unknownKeys: ['prod/cart/override'], warnings: ['a rollout is open'] },
      { schemas: [{ action: 'update', source: 'shop/schema.yaml', from: { secret: true }, to: { secret: false } }] },
    ],
  });
});

test('targets share a diff only if both its sides are equal', () => {
  const targets = [shared, { ...shared, from: 'level: debug\n' }, { ...shared, to: 'level: error\n' }, shared];
  const text = repositoryPlanText(repositoryPlan(targets.map((each, i) => targetPlan(`t${i}/`, [each]))), 'table', {});
  expect(text.match(/^(update|Targets:) .*/gm)).toEqual([
    'update log.yaml in 2 targets',
    'Targets: t0/, t3/',
    'update t1/log.yaml',
    'update t2/log.yaml',
  ]);
});

test.each(['table', 'markdown'])(
  'a plan in the format %s does not reveal whether the secret values of several targets are equal',
  (format) => {
    const textOf = (values: readonly string[], showSecrets = false): string => {
      const targets = values.map((to, i) =>
        targetPlan(`t${i}/`, [{ path: 'password', from: 'old', to, secret: true }]),
      );
      return repositoryPlanText(repositoryPlan(targets), format, { showSecrets });
    };
    expect(textOf(['one', 'one', 'two'])).toBe(textOf(['x', 'yy', 'zzz']));
    expect(textOf(['one', 'one', 'two'], true)).toMatch(/\+one.*\+two/s);
  },
);

test('a file that is a secret of one target is hidden in the others too', () => {
  const plan = repositoryPlan([targetPlan('a/', [shared]), targetPlan('b/', [{ ...shared, secret: true }])]);
  expect(repositoryPlanText(plan, 'table', {})).not.toContain('level');
  expect(JSON.stringify(repositoryPlanJson(plan, {}))).not.toContain('level');
});

test('no line of a plan can be read as a workflow command of GitHub Actions', () => {
  const context = '::error::x\n##[error]y\n::1 localhost\n';
  const plan = repositoryPlan([targetPlan('a/', [{ path: 'f', from: `${context}1\n`, to: `${context}2\n` }])]);
  for (const format of ['table', 'markdown'])
    expect(repositoryPlanText(plan, format, {})).toContain(' \\u003a:error::x\n ##\\u005berror]y\n ::1 localhost\n');
});

test('an offline check shows a shared problem once, and says what it has not checked', () => {
  const checks = times(3, (i) => ({
    target: targetPlan(`t${i}/`, [shared]).target,
    problems: [{ key: `t${i}/log.yaml`, message: `t${i}/log.yaml: line 1: bad indentation` }],
  }));
  expect(repositoryCheckText(checks, 'table')).toMatchInlineSnapshot(`
    "invalid files
    t0/log.yaml: line 1: bad indentation
      from common/log.yaml
      also in 2 other targets: t1/, t2/

    Checked 3 files of 3 targets offline: 3 invalid
    Not checked without a cluster: changes, drift, unknown keys, the operators' schemas and access rights.
    "
  `);
  expect(repositoryCheckJson(checks)).toMatchObject({ offline: true, totals: { targets: 3, files: 3, invalid: 3 } });
});

test('the Markdown for a refused plan keeps the line breaks of the error message', () => {
  expect(refusalMarkdown('skerry.yaml is invalid:\nline 2', ['line 3'])).toBe(
    'No plan was made:\n\n```text\nskerry.yaml is invalid:\nline 2\nline 3\n```\n',
  );
});
