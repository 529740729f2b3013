import { clientId, type ClientId } from '@skerry/base';
import type { Answer, Operation } from '@skerry/api';
import { hex } from '../store/keys.ts';
import type { StateMachine } from '../state/state-machine.ts';
import { get, valueOf, type World } from './world.ts';

/* Helpers for tests that let hours and days pass. */

export const hourMs = 3_600_000;
export const dayMs: number = 24 * hourMs;

export function stateOf(world: World, partition = 0, node = 'n1'): StateMachine {
  const found = world.core(node).replicasForTests[partition];
  if (found === undefined) throw new Error(`${node} has no partition ${partition}`);
  return found.state;
}

/** The number of stored records of one kind, such as `c` for sessions; see `store/keys.ts`. */
export function recordCount(state: StateMachine, kind: string): number {
  return [...state.store.scan(state.keys.range(kind))].length;
}

/** The ID that a client gets if it connects to `node` now. */
export function newClientAt(world: World, node: string): ClientId {
  let regionMs = 0;
  world.linkEvent(node, (core, now) => (regionMs = core.clusterNowMs(now)));
  return clientId(hex(regionMs, 12) + hex(world.nowMs, 20));
}

/** Makes one write as a client that has just connected to `node`. */
export function writeAsNewClient(world: World, operation: Operation, node = 'n1'): Answer {
  return world.settle(world.call(node, operation, { clientId: newClientAt(world, node) }));
}

export function read(world: World, key: string, node = 'n1'): string | null {
  return valueOf(world.settle(world.call(node, get(key))));
}
