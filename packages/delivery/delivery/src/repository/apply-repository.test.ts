import type { Client } from '@skerry/client';
import { expect, test } from 'vitest';
import type { ChangeSet } from '../change-set.ts';
import { connectToNewNode, recordingWrites } from '../testing/clients.ts';
import { filesOf } from '../testing/files.ts';
import { applyRepository, runEntries } from './apply-repository.ts';
import { resultOf } from './apply-target.ts';
import { planTarget } from './plan-target.ts';
import type { Target } from './repository-types.ts';
import type { TargetPlan, TargetState } from './run-types.ts';

type Variables = Record<string, string>;
type Entry = Record<string, Variables>;

const change = [{ changes: [{}] }] as unknown as ChangeSet[];

function services(environment: string, names: string): Entry {
  return Object.fromEntries(names.split(' ').map((service) => [`${environment}/${service}/`, { service }]));
}

/** Runs entries whose targets end in the given states, by default `promoted`. Each takes one turn of the event loop. */
async function run(entries: readonly Entry[], states: Record<string, TargetState>, parallel = 8) {
  const prepared = new Map(
    entries.flatMap((targets, entry) =>
      Object.entries(targets).map(([prefix, variables]) => {
        const planned = { target: { prefix, entry, variables } } as unknown as TargetPlan;
        return [planned, states[prefix] === 'unchanged' ? [] : change] as const;
      }),
    ),
  );
  const running = new Set<string>();
  const together: string[] = [];
  const results = await runEntries(prepared, { parallel }, async ({ target: { prefix } }) => {
    together.push([...running.add(prefix)].join(' '));
    await new Promise((resolve) => setImmediate(resolve));
    running.delete(prefix);
    return prefix.includes('overtaken')
      ? resultOf(prefix, 'skipped', { reason: 'older-commit' })
      : resultOf(prefix, states[prefix] ?? 'promoted');
  });
  return { together, ends: Object.fromEntries(results.map(({ prefix, state, reason }) => [prefix, reason ?? state])) };
}

test('manifest entries are applied in order, and at most `parallel` targets of one entry change at a time', async () => {
  const { together } = await run([services('s', 'a b c'), services('p', 'a')], {}, 2);
  expect(together).toEqual(['s/a/', 's/a/ s/b/', 's/b/ s/c/', 'p/a/']);
});

test('`parallel` does not limit unchanged targets, which only record the commit', async () => {
  const { together } = await run([services('s', 'a b c')], { 's/b/': 'unchanged', 's/c/': 'unchanged' }, 1);
  expect(together).toEqual(['s/b/', 's/b/ s/c/', 's/a/']);
});

test('after a failure, running targets finish and no other starts', async () => {
  const { ends } = await run([services('s', 'a b c'), services('p', 'b')], { 's/a/': 'failed' }, 2);
  expect(ends).toEqual({ 's/a/': 'failed', 's/b/': 'promoted', 's/c/': 'earlier-failed', 'p/b/': 'earlier-failed' });
});

test('if one target already has a newer commit, the apply starts no further targets', async () => {
  const { together } = await run([services('p', 'a overtaken')], { 'p/overtaken/': 'unchanged' });
  expect(together).toEqual(['p/overtaken/']);
});

test('a target that is skipped, or whose rollout is held, blocks only the later targets of the same service', async () => {
  const regional = { 'eu/a/': { service: 'a', region: 'eu' }, 'eu/c/': { service: 'c', region: 'eu' } };
  const entries = [services('s', 'a b c'), services('p', 'a b c'), regional, { 'global/': {} }];
  expect((await run(entries, { 's/a/': 'skipped', 's/b/': 'held' })).ends).toMatchObject({
    'p/a/': 'earlier-skipped',
    'p/b/': 'earlier-held',
    'p/c/': 'promoted',
    'eu/a/': 'earlier-skipped',
    'eu/c/': 'promoted',
    'global/': 'promoted',
  });
});

test('a skipped target that has no path variables blocks only the later targets that have none either', async () => {
  const { ends } = await run([{ 'staging/': {} }, services('p', 'a'), { 'prod/': {} }], { 'staging/': 'skipped' });
  expect(ends).toEqual({ 'staging/': 'skipped', 'p/a/': 'promoted', 'prod/': 'earlier-skipped' });
});

/** Plans and applies one `app.json` for each prefix, in this order. The schema refuses the text `bad`. */
async function applyTexts(db: Client, texts: Record<string, string>) {
  const violation = { schema: '', path: '', line: 1, rule: 'type', message: 'is bad' };
  const targets = Object.entries(texts).map(([prefix, text], entry): Target => ({
    prefix,
    entry,
    variables: {},
    files: filesOf([['app.json', text]]),
    sources: new Map(),
    directories: [],
    prune: false,
    schemas: [],
    rollout: {},
    problems: [],
    executables: [],
    isExcluded: () => false,
    isUnmanaged: () => false,
    isSecret: () => false,
    check: () => (text === 'bad' ? [violation] : []),
  }));
  const plans = await Promise.all(targets.map((target) => planTarget(db, target, { checkout: null })));
  const plan = { targets: plans, commit: null, abandoned: [], warnings: [] };
  return (await applyRepository(db, plan)).map(({ state }) => state);
}

test('an apply writes its targets in order, and writes none of them if the last one is invalid', async () => {
  const writes: string[] = [];
  const db = recordingWrites(await connectToNewNode(), writes);
  expect(await applyTexts(db, { 'staging/': '1', 'prod/': '1' })).toEqual(['applied', 'applied']);
  const first = [...writes];
  expect(first.filter((key) => /^(staging|prod)\//.test(key))).toEqual(['staging/app.json', 'prod/app.json']);

  await expect(applyTexts(db, { 'staging/': '2', 'prod/': 'bad' })).rejects.toThrow('prod/ cannot be applied');
  expect(writes).toEqual(first);
});
