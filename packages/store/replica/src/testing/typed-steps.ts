import {
  hasTypedSteps,
  partitionOf,
  type Answer,
  type Operation,
  type TxnOperation,
  type ValueChange,
  type ValueType,
  type ValueView,
} from '@skerry/api';
import { utf8Decode, utf8Encode } from '@skerry/base';
import { expect, onTestFinished, vi } from 'vitest';
import { valueAt } from '../state/machine.ts';
import { viewOf } from '../state/values/view.ts';
import { TransactionRelay } from '../transactions/transaction-relay.ts';
import { RegionsWorld, type RegionsOptions } from './regions-world.ts';
import { untilFinalized } from './upgrades.ts';
import type { World } from './world.ts';

/* Helpers for tests of transactions with typed steps, in regions with two partitions. */

type Update = Extract<TxnOperation, { kind: 'update' }>;

/** A key in the partition that begins with `name`. */
export function keyIn(partition: 0 | 1, name: string): string {
  for (let number = 0; ; number++) if (partitionOf(`${name}${number}`, 2) === partition) return `${name}${number}`;
}

export const update = (key: string, change: ValueChange): Update => ({ kind: 'update', key, change });
export const add = (key: string, amount: number): Update => update(key, { type: 'counter', action: 'add', amount });
export const supply = (key: string, amount: number): Update =>
  update(key, { type: 'boundedCounter', action: 'add', amount });
export const take = (key: string, amount: number): Update =>
  update(key, { type: 'boundedCounter', action: 'take', amount });
export const gather = (key: string, amount: number): Update =>
  update(key, { type: 'boundedCounter', action: 'gather', amount });
export const element = (key: string, action: 'add' | 'remove', text: string): Update =>
  update(key, { type: 'set', action, element: utf8Encode(text) });
export const readAs = (key: string, type: ValueType): TxnOperation => ({ kind: 'read', key, type });

/** The step as a call of its own. */
export function alone(step: Update | Extract<TxnOperation, { kind: 'delete' }>): Operation {
  return { ...step, consistent: true };
}

function textOf({ value, view }: { readonly value: Uint8Array | null; readonly view?: ValueView }): string | null {
  if (view === undefined) return value && utf8Decode(value);
  if ('total' in view) return view.total;
  if (view.type === 'flag') return String(view.enabled);
  if (view.type === 'register') return utf8Decode(view.value);
  if (view.type === 'map') return utf8Decode(view.fields);
  if (view.type === 'document') return `${view.operations} operations`;
  return (view.type === 'set' ? view.elements : view.values).map((bytes) => utf8Decode(bytes)).join();
}

/** The content of each step's result, as text. */
export function shownBy(answer: Answer): (string | null)[] {
  if (answer.kind !== 'txn') throw new Error(`not of a transaction: ${JSON.stringify(answer)}`);
  return answer.results.map(textOf);
}

/** What a local read at the node finds under the keys, as text. It does not wait for locks. */
export function contentsAt(world: World, keys: readonly string[], node = 'n1'): (string | null)[] {
  return keys.map((key) => {
    const { state } = world
      .core(node)
      .replicasForTests.find((one) => one.state.owns(key) && one.id % 2 === partitionOf(key, 2))!;
    const view = viewOf(valueAt(state, key));
    return view && textOf({ value: null, view });
  });
}

export function twoPartitions(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1], partitionCount: 2, timing: { linkRetryMs: 200 }, ...options });
  world.awaitLeaders();
  untilFinalized(world);
  // Let the partitions subscribe to the logs of the other regions.
  world.run(400);
  return world;
}

/** Loses the votes of transactions with typed steps on their way to the decision, until the returned function is called. */
export function delayDecisions(): () => void {
  const send: (this: TransactionRelay, ...input: Parameters<TransactionRelay['send']>) => boolean = Reflect.get(
    TransactionRelay.prototype,
    'send',
  );
  const spy = vi.spyOn(TransactionRelay.prototype, 'send').mockImplementation(function (
    this: TransactionRelay,
    to,
    command,
  ) {
    return (command.kind === 'txnDecide' && hasTypedSteps(command.txn)) || send.call(this, to, command);
  });
  const resume = (): void => spy.mockRestore();
  onTestFinished(resume);
  return resume;
}

export function hasVoted(world: World, node = 'n1'): boolean {
  return world.core(node).replicasForTests.every(({ state }) => state.crossPartition.prepared.size > 0);
}

export function blockLog(world: RegionsWorld, partition: number): void {
  world.passes = (from, _, { kind }, at) =>
    from !== 'r1' || at !== partition || (kind !== 'entries' && kind !== 'trimmed');
}

export function shownIn(world: RegionsWorld, region: string, keys: readonly string[]): (string | null)[] {
  return contentsAt(world.world(region), keys);
}

export function expectEverywhere(
  world: RegionsWorld,
  keys: readonly string[],
  contents: readonly (string | null)[],
): void {
  world.passes = () => true;
  world.until(() => world.isConverged(), 5_000);
  for (const region of world.regions) expect(shownIn(world, region, keys)).toEqual(contents);
}
