import { fromHex, partitionId, regionId, replicaId, toHex } from '@skerry/base';
import { CausalContext } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import { UnseenRemovals } from '../../state/values/unseen-removals.ts';
import { decodeLinkFrame, encodeLinkFrame, type LinkMessage } from './link-message.ts';

const stamp = { wallMs: 7, counter: 1, replica: replicaId(9) };

/** Recorded frames: `blank` with empty reserved fields, and `filled` with values in all of them. */
const frames: readonly { message: LinkMessage; blank: string; filled: string }[] = [
  {
    message: {
      kind: 'heartbeat',
      origin: replicaId(5),
      positions: [],
      digest: { high: 1, low: 2 },
      wallMs: 3,
      nodes: [],
      regions: [{ region: regionId('r3'), urls: [], evicted: true, changedAt: stamp }],
    },
    blank:
      '0500000000000000000500000000010000000200000000000300000000000000000000000000000000000102723300010000000000070001000000000009',
    filled:
      '0500000000000000000500000000010000000200000000000300000000000700010000000000090100000000000700010000000000090102723301000102723300010000000000070001000000000009',
  },
  {
    message: { kind: 'digestsAsk', exchange: 4 },
    blank: '05000005040000000000000000000000000000000000000000',
    filled: '05000005040000000000050000000000070001000000000009',
  },
  {
    message: {
      kind: 'digests',
      exchange: 4,
      sums: Uint8Array.of(1),
      positions: [],
      context: CausalContext.empty(),
      takenAway: UnseenRemovals.empty(),
      collected: stamp,
    },
    blank:
      '050000060401010000000000000000000000000000000000000000000000070001000000000009000000000000000000000000000000',
    filled:
      '0500000604010100000000000000000007000100000000000900000000000700010000000000090000000000070001000000000009010272330000000000070001000000000009',
  },
];

describe.each(frames)('an inter-region frame of kind $message.kind', ({ message, blank, filled }) => {
  it('has the bytes that the previous release expects', () => {
    expect(toHex(encodeLinkFrame(partitionId(0), message))).toBe(blank);
  });

  it('is decoded whatever its reserved fields hold', () => {
    expect(decodeLinkFrame(fromHex(filled)!)).toEqual(message);
  });
});
