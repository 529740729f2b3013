import { regionId, replicaId, toHex } from '@skerry/base';
import {
  applyOperation,
  decodeOperation,
  encodeOperation,
  operationDelta,
  prepareOperation,
  type Operation,
  type Value,
} from '@skerry/crdt';
import { expect, it } from 'vitest';
import { decoded, encoded } from '../encoding/record.ts';
import { decodeConflict, encodeConflict } from './ledger.ts';

function write(state: Value | null, sequence: number, names: readonly string[]): Operation {
  const replica = replicaId(7);
  const request = { type: 'map', action: 'update', fields: names.map((name) => [name, '1'] as const) } as const;
  return prepareOperation(state, request, {
    dot: { replica, sequence },
    stamp: { wallMs: sequence, counter: 0, replica },
  })!;
}

/** Only several regions produce these forms, so the recorded data directory of a node has none of them. */
it('the encodings of a replicated write, of an early removal and of the conflict of a field match the recorded bytes', () => {
  const op = write(applyOperation(null, write(null, 1, ['a', 'b'])).state, 2, ['a']);
  const field = { write: encodeOperation, read: decodeOperation };
  expect(decoded(field, encoded(field, op))).toEqual(op);
  expect(toHex(encoded(field, op))).toMatchInlineSnapshot(
    `"000000000007020000000000020000000000000007080101610131010000000000070100010161"`,
  );
  const conflict = encodeConflict({
    key: 'k',
    field: 'a',
    reason: 'overwrote',
    loser: operationDelta(op),
    loserStamp: op.stamp,
    loserRegion: regionId('eu'),
    winner: null,
    winnerStamp: op.stamp,
    winnerRegion: null,
    timeMs: 3,
    clusterMs: 4,
  });
  expect(encodeConflict(decodeConflict(conflict))).toEqual(conflict);
  expect(toHex(conflict)).toMatchInlineSnapshot(
    `"00000000000300000000000401016b000000000002000000000000000700000000000200000000000000074001610102657500010107010000000000020000000000000007000100000000000701020001000000000007020161000000000002000000000000000701310100000000000701016100"`,
  );
});
