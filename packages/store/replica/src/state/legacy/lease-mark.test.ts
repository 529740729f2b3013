import { replicaId, type ReplicaId } from '@skerry/base';
import { expect, it } from 'vitest';
import { markedBy, leaseMark } from './lease-mark.ts';

function written(origin: ReplicaId, replica: ReplicaId) {
  const [stamp, dot] = [
    { wallMs: 1, counter: 0, replica },
    { replica: origin, sequence: 1 },
  ];
  return { parts: [{ type: 'register', stamp, dot, value: Uint8Array.of(1), replaces: null } as const] };
}

it('in the legacy format, a value counts as leased exactly if its timestamp carries the lease mark derived from its region log, or from that log and its key', () => {
  for (let i = 1; i <= 2_000; i++) {
    const origin = replicaId(i * 0x1f_1234_5679);
    const marked = [leaseMark(origin, { key: null }), leaseMark(origin, { key: 'a' })];
    const unmarked = [origin, replicaId(7), leaseMark(origin, { key: 'b' }), leaseMark(replicaId(7), { key: null })];
    const found = [...marked, ...unmarked].map((replica) => markedBy('a', written(origin, replica)));
    expect(found).toEqual([origin, origin, null, null, null, null]);
  }
});
