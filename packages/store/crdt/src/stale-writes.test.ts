import { replicaId, utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import { CausalContext } from './context.ts';
import { writeDelta } from './dot-store.ts';
import { joinValues } from './join.ts';
import { lifetimeOfWrite } from './lifetime.ts';
import { skippedDotsMin, undoStaleWrites } from './stale-writes.ts';
import { stampZero } from './stamp.ts';
import { valueDots, type Value } from './value.ts';

const replica = replicaId(1);
const old = { replica, sequence: 1 };
const stale = { replica, sequence: 2 };
const beforeSkip = CausalContext.of([old]);
const afterSkip = CausalContext.empty();
afterSkip.addRange(replica, 1, 1 + skippedDotsMin);

const added = (dot: typeof old): Value => ({
  parts: [{ type: 'set', ...lifetimeOfWrite(stampZero), writes: writeDelta(dot, utf8Encode('a'), [old]) }],
});

function joinWithStale(other: Value | null, seen: CausalContext): Value | null {
  const value = undoStaleWrites(added(stale), { confirmed: beforeSkip, other, seen, discarded: [] });
  return joinValues({ value, seen: beforeSkip, collected: stampZero }, { value: other, seen, collected: stampZero })
    .state;
}

it('a set element that was restored by undoing a never-committed write survives a second merge with that write', () => {
  const repaired = joinWithStale(added(old), afterSkip);
  const again = joinWithStale(repaired, beforeSkip);
  expect([repaired, again].map((value) => value && valueDots(value))).toEqual([[old], [old]]);
});
