import type { Client } from '@skerry/client';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { apply } from './apply.ts';
import { plan } from './plan.ts';
import type { Action, Plan } from './plan-types.ts';
import { connectToNewNode, interrupted, recordingWrites, textsUnder } from './testing/clients.ts';
import { filesOf } from './testing/files.ts';

const paths = ['a', 'b', 'c/d', '__proto__', 'é', '7'];
const aPath = fc.constantFrom(...paths);
const aText = fc.constantFrom('', 'x', 'y', null);
const someFiles = fc.array(fc.tuple(aPath, aText), { maxLength: 6 });
const anApply = fc.record({
  kind: fc.constant('apply'),
  edits: someFiles,
  prune: fc.boolean(),
  drift: fc.constantFrom('keep', 'overwrite', undefined),
  interruption: fc.option(fc.record({ after: fc.nat(2), isApplied: fc.boolean() }), { freq: 2 }),
});
const aHotfix = fc.record({ kind: fc.constant('hotfix'), path: aPath, text: aText });

type Texts = Map<string, string>;
type ApplyStep = typeof anApply extends fc.Arbitrary<infer Step> ? Step : never;

function put(texts: Texts, path: string, text: string | null | undefined): void {
  if (typeof text === 'string') texts.set(path, text);
  else texts.delete(path);
}

/** The table of docs/git.md, on whole values instead of hashes and versions. */
class Model {
  readonly files: Texts = new Map();
  readonly stored: Texts = new Map();
  readonly recorded: Texts = new Map();
  readonly pruned: Set<string> = new Set();

  actions(prune: boolean): Map<string, Action> {
    const actions = new Map<string, Action>();
    for (const path of paths) {
      const [file, stored, recorded] = [this.files.get(path), this.stored.get(path), this.recorded.get(path)];
      const isUnknown = file === undefined && recorded === undefined;
      if (file === stored || (isUnknown && !this.pruned.has(path))) continue;
      if (isUnknown) actions.set(path, 'drift');
      else if (file === undefined && !prune) actions.set(path, 'orphan');
      else if (stored !== recorded) actions.set(path, 'drift');
      else actions.set(path, file === undefined ? 'delete' : stored === undefined ? 'create' : 'update');
    }
    return actions;
  }

  /** Writes these paths, and records them together with all that already equal their files. */
  commit(written: readonly string[]): void {
    for (const path of written) put(this.stored, path, this.files.get(path));
    for (const path of paths)
      if (this.files.get(path) === this.stored.get(path)) put(this.recorded, path, this.files.get(path));
    for (const path of written) this.pruned.add(path);
    for (const path of this.recorded.keys()) this.pruned.delete(path);
  }
}

function actionsOf({ prefix, entries }: Plan): Map<string, Action> {
  return new Map(entries.map(({ key, action }) => [key.slice(prefix.length), action]));
}

async function checkApply(
  { db, prefix }: { readonly db: Client; readonly prefix: string },
  model: Model,
  { edits, prune, drift, interruption }: ApplyStep,
): Promise<void> {
  for (const [path, text] of edits) put(model.files, path, text);
  const planNow = (): Promise<Plan> => plan(db, filesOf(model.files), { prefix, prune });
  const options = { drift, atomic: false, allowMassDelete: true };
  const expected = model.actions(prune);
  const planned = await planNow();
  expect(actionsOf(planned)).toEqual(expected);
  const left = new Map(
    [...expected].filter(([, action]) => action === 'orphan' || (action === 'drift' && drift !== 'overwrite')),
  );
  const due = [...expected.keys()].filter((path) => !left.has(path));

  const writes: string[] = [];
  const recording = recordingWrites(db, writes);
  const outcome = await apply(
    interruption === null ? recording : interrupted(recording, interruption),
    planned,
    options,
  ).then(
    (result) => result.outcome,
    (error: { code: string }) => error.code,
  );
  const isRefused = drift === undefined && [...expected.values()].includes('drift');
  expect(outcome === 'DRIFT').toBe(isRefused);
  const written = writes.filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
  expect(isRefused ? [] : due).toEqual(expect.arrayContaining(written));
  if (writes.length > 0) model.commit(written);
  expect(await textsUnder(db, prefix)).toEqual(model.stored);
  if (isRefused || outcome === 'undecided') return;

  const after = await planNow();
  expect(actionsOf(after)).toEqual(left);
  writes.length = 0;
  expect([(await apply(recording, after, options)).outcome, writes]).toEqual(['unchanged', []]);
  model.commit([]);
}

test('plans and applies agree with a model, over random files, hotfixes and interruptions', async () => {
  const steps = fc.array(fc.oneof(anApply, aHotfix), { maxLength: 14, size: 'max' });
  // Two keys fit into one transaction.
  const db = await connectToNewNode({ txnOperationsMax: 6 });
  let runs = 0;
  const property = fc.asyncProperty(steps, async (all) => {
    const [prefix, model] = [`shop-${runs++}/`, new Model()];
    for (const step of all) {
      if (step.kind === 'apply') await checkApply({ db, prefix }, model, step);
      else {
        await (step.text === null ? db.delete(prefix + step.path) : db.set(prefix + step.path, step.text));
        put(model.stored, step.path, step.text);
      }
    }
    expect(await textsUnder(db, prefix)).toEqual(model.stored);
  });
  await fc.assert(property, { numRuns: 300 });
});

test('only one of two concurrent applies takes effect, and it does so completely', async () => {
  const directories = fc.tuple(someFiles, someFiles, someFiles);
  const db = await connectToNewNode();
  let runs = 0;
  const property = fc.asyncProperty(directories, async (all) => {
    const [base = new Map(), ...rivals] = all.map((edits) => new Map(edits.map(([path, text]) => [path, text ?? 'z'])));
    const prefix = `shop-${runs++}/`;
    const planOf = (texts: Texts): Promise<Plan> => plan(db, filesOf(texts), { prefix, prune: true });
    await apply(db, await planOf(base), { allowMassDelete: true });
    const plans = await Promise.all(rivals.map(planOf));
    const results = await Promise.all(plans.map((one) => apply(db, one, { allowMassDelete: true })));
    const winners = rivals.filter((_, i) => results[i]?.outcome === 'applied');
    expect(winners.length).toBe(plans.some(({ entries }) => entries.length > 0) ? 1 : 0);
    expect(await textsUnder(db, prefix)).toEqual(winners[0] ?? base);
  });
  await fc.assert(property, { numRuns: 100 });
});
