import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Operation } from '@skerry/protocol';
import { expect, test } from 'vitest';
import { collectGarbage } from '../../../../../test/support/garbage.ts';
import { anyone } from '../callers/table.ts';
import { Node, set } from '../testing/admission-harness.ts';

/** The owner of a request over HTTP or a front end refers to the whole call, with its body and its socket. */
function openRequest(node: Node, operation: Operation): WeakRef<object> {
  const owner = { onAnswer: () => {} };
  node.requests.open(owner, { operation, timeoutMs: null }, anyone);
  return new WeakRef(owner);
}

test.each<Operation>([set(), { kind: 'get', key: 'a', consistent: true }])(
  "a node does not keep a caller's first $kind request after its response",
  async (operation) => {
    const node = new Node();
    const owner = openRequest(node, operation);
    openRequest(node, operation);
    node.run(1_000);
    // The target of a weak reference survives the turn that created it.
    await nextTurn();
    collectGarbage();
    expect([node.started.length, node.requests.count, owner.deref()]).toEqual([2, 0, undefined]);
  },
);
