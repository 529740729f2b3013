import { parseFields, type Operation, type ValueChange } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { RegionsWorld, type RegionsOptions } from '../testing/regions-world.ts';
import { removeFields, setFields } from '../testing/scenarios/maps.ts';

const update = (change: ValueChange): Operation => ({ kind: 'update', key: 'k', change, consistent: false });
const add = (amount: number): Operation => update({ type: 'counter', action: 'add', amount });
const edit = (text: string): Operation =>
  update({ type: 'document', action: 'change', bytes: utf8Encode(text), operations: 1 });
const reset = update({ type: 'counter', action: 'reset' });
const remove: Operation = { kind: 'delete', key: 'k', consistent: false };

interface Scenario {
  readonly type: 'counter' | 'document' | 'map';
  /** The write that the client sends to two nodes. */
  readonly write: Operation;
  /** The client's next writes at the second node. The last one removes the retry. */
  readonly later: readonly Operation[];
  /** Runs after the removal has committed, and before the retry is promoted. */
  readonly meanwhile?: (world: RegionsWorld, nodes: { readonly first: string }) => void;
  readonly options?: RegionsOptions;
}

/**
 * Commits the first attempt, then a removal that saw only the retry, and then the retry, whose first `forward` message
 * is lost. Returns the converged world.
 */
function overtake({ type, write, later, meanwhile, options }: Scenario): RegionsWorld {
  const world = new RegionsWorld({ nodes: [3, 1], ...options });
  world.awaitLeaders();
  // New regions finalize their cluster version within this time.
  world.run(2_000);
  // Block anti-entropy, which would repair any error in what the region log carries.
  world.passes = (_from, _to, { kind }) => kind !== 'digestsAsk';
  const home = world.world('r1');
  const leader = home.awaitLeader();
  const [first = '', second = ''] = home.names.filter((name) => name !== leader);
  const pendingAt = (name: string): number | undefined => home.core(name).status.node().partitions[0]?.pending;

  home.passes = (from, to) => from !== second && to !== second;
  world.settle(home.call(first, write, { sequence: 1 }));
  world.until(() => pendingAt(first) === 0);
  world.settle(home.call(second, write, { sequence: 1, retry: true }));
  world.run(10);
  home.passes = (from, to, { kind }) => to !== second && (from !== second || kind === 'forward');
  for (const operation of later) {
    const answer = world.settle(home.call(second, operation));
    const receipt = (answer.kind === 'key' && answer.receipt) || '';
    world.settle(home.call(leader, { kind: 'receipt', receipt, wait: true }), 200);
  }
  home.passes = (from, to) => from !== second && to !== second;
  expect([null, 0], 'the first attempt has survived so far').not.toContain(valueAt(world, 'r1', type));

  meanwhile?.(world, { first });
  home.passes = () => true;
  world.until(() => pendingAt(second) === 0);
  world.heal();
  world.until(() => world.isConverged(), 10_000, 'convergence');
  return world;
}

/** A counter's total, a document's number of chunks, a map's number of fields, or null if the key does not exist. */
function valueAt(world: RegionsWorld, region: string, type: Scenario['type']): number | null {
  const node = world.world(region).awaitLeader();
  const answer = world.ask(region, { kind: 'read', key: 'k', type, consistent: true }, { node, client: 'reader' });
  if (answer.kind !== 'key') throw new Error(`the read failed: ${JSON.stringify(answer)}`);
  if (answer.view?.type === 'counter') return Number(answer.view.total);
  if (answer.view?.type === 'map') return Object.keys(parseFields(answer.view.fields)).length;
  return answer.view?.type === 'document' ? answer.view.chunks.length : null;
}

function valuesAfter(scenario: Scenario): readonly (number | null)[] {
  const world = overtake(scenario);
  return world.regions.map((region) => valueAt(world, region, scenario.type));
}

describe('I7, I9, I11: when a write is sent to two nodes, a delete or reset that saw only the retry and committed before the retry', () => {
  it('resets the first attempt of an increment', () => {
    expect(valuesAfter({ type: 'counter', write: add(5), later: [reset] })).toEqual([0, 0]);
  });

  it('deletes the first attempt of a decrement that was summed with a later increment', () => {
    expect(valuesAfter({ type: 'counter', write: add(-5), later: [add(3), remove] })).toEqual([null, null]);
  });

  it('keeps the increments that it did not see', () => {
    const meanwhile: Scenario['meanwhile'] = (world, { first }) => {
      world.cut('r1', 'r2');
      world.ask('r1', add(20), { node: first, client: 'b' });
      world.ask('r2', add(100), { client: 'c' });
    };
    expect(valuesAfter({ type: 'counter', write: add(5), later: [reset], meanwhile })).toEqual([120, 120]);
  });

  it('subtracts the first attempt once if another region resets it too', () => {
    const meanwhile: Scenario['meanwhile'] = (world) => {
      world.until(() => valueAt(world, 'r2', 'counter') === 5);
      world.cut('r1', 'r2');
      for (const operation of [reset, add(100)]) world.ask('r2', operation, { client: 'c' });
    };
    expect(valuesAfter({ type: 'counter', write: add(5), later: [reset], meanwhile })).toEqual([100, 100]);
  });

  it('removes from the first attempt of a map only the fields that it names', () => {
    const write = update(setFields({ a: 1, b: 1, c: 1 }));
    const meanwhile: Scenario['meanwhile'] = (world, { first }) =>
      void world.ask('r1', update(removeFields('b')), { node: first, client: 'b' });
    expect(valuesAfter({ type: 'map', write, later: [update(removeFields('a'))], meanwhile })).toEqual([1, 1]);
    expect(valuesAfter({ type: 'map', write, later: [remove] })).toEqual([null, null]);
  });

  it('deletes the document that the first attempt created', () => {
    expect(valuesAfter({ type: 'document', write: edit('x'), later: [remove] })).toEqual([null, null]);
  });

  it('moves a concurrent edit of that document to the conflict ledger', () => {
    const meanwhile: Scenario['meanwhile'] = (world) => {
      world.until(() => valueAt(world, 'r2', 'document') === 1);
      world.cut('r1', 'r2');
      world.ask('r2', edit('y'), { client: 'c' });
    };
    const world = overtake({ type: 'document', write: edit('x'), later: [remove], meanwhile });
    expect(world.regions.map((region) => valueAt(world, region, 'document'))).toEqual([null, null]);
    expect(JSON.stringify(world.ask('r2', { kind: 'conflicts', prefix: '', limit: 10 }))).toContain('documentDeleted');
  });
});
