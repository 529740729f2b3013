import { DecodeError, SeededRandom, fromHex, toHex } from '@skerry/base';
import { expect, test } from 'vitest';
import { decodePeerFrame, encodePeerFrame } from './peer-frame.ts';
import type { PeerMessage } from './peer-message.ts';

const partition = 258;
const dot = { replica: 7, sequence: 300 };
const stamp = { wallMs: 1_000, counter: 2, replica: 7 };
const value = { parts: [{ type: 'register', stamp, dot, value: Uint8Array.of(9), replaces: null }] };
const meta = { index: 5, term: 4, config: { voters: ['n1'], votersOutgoing: [], learners: [], learnersNext: [] } };
const message = { kind: 'timeoutNow', from: 'n1', to: 'n2', term: 3 };
const group = { partition, term: 3, isChanging: true, voters: ['n1'], learners: ['n2'] };
const records = [{ key: 'k', value: Uint8Array.of(9) }];
const gossip = { purpose: { kind: 'news' }, claims: [], facts: [], cursor: 1, rotation: [] };

/** Nodes are upgraded one at a time, so these encodings must not change. */
const frames = [
  [{ kind: 'raft', partition, message }, '010001020b026e31026e3203'],
  [{ kind: 'forward', partition, number: 1, commands: [Uint8Array.of(9)] }, '0101010201010109'],
  [
    { kind: 'forwardRefused', partition, number: 1, ids: [{ client: 'c'.repeat(32), sequence: 2 }] },
    '01020102010120636363636363636363636363636363636363636363636363636363636363636302',
  ],
  [{ kind: 'push', partition, writes: [] }, '0103010200'],
  [{ kind: 'pushed', partition, dots: [dot] }, '0104010201000000000007ac02'],
  [{ kind: 'viewAsk', partition, ask: 1, key: 'k' }, '0105010201016b'],
  [
    { kind: 'chunk', partition, term: 3, meta, transfer: 1, number: 2, last: true, records },
    '0107010203050401026e3100000001020101016b0109',
  ],
  [{ kind: 'chunked', partition, transfer: 1, number: -1 }, '010801020100'],
  [{ kind: 'transfer', partition, to: 'n2' }, '0109010201026e32'],
  [{ kind: 'peerState', storageFull: true }, '010a01'],
  [{ kind: 'relay', partition, region: 'r1', frame: Uint8Array.of(9), note: true }, '010b0102027231010901'],
  [{ kind: 'times', epoch: 1, leadMs: 2, partitions: [{ partition, index: 3, clusterMs: 4 }] }, '013401020101020304'],
  // This is a `times` message, followed by a notice with the hashes.
  [
    {
      kind: 'times',
      epoch: 1,
      leadMs: 2,
      partitions: [],
      hashes: [
        {
          partition,
          modulus: 1,
          hashes: [{ covers: 'values', after: 0, index: 3, term: 4, hash: 5 }],
          suspects: ['n1'],
        },
      ],
    },
    '0234010200330132110101020101010003040000000501026e31',
  ],
  [{ kind: 'clockAsk', sentMs: 1 }, '010c01'],
  [{ kind: 'clock', sentMs: 1, wallMs: 2 }, '010d0102'],
  [{ kind: 'readAsk', partition, ask: 1, key: 'k' }, '010e010201016b'],
  [
    { kind: 'read', partition, ask: 1, applied: 2, value },
    '010f01020102011d0101000000000003e80002000000000007000000000007ac0201010900',
  ],
  [{ kind: 'raftOf', partition, life: 1, message }, '01100102010b026e31026e3203'],
  [{ kind: 'leave', partition, life: 1 }, '0111010201'],
  [{ kind: 'left', partition, life: 1, term: 2 }, '011201020102'],
  [{ kind: 'groups', groups: [group] }, '0113010102030101026e3101026e32'],
  [{ kind: 'ask', ask: 1, partitions: [partition], request: { key: 'k' } }, '011401010102090801036b657905016b'],
  [{ kind: 'asked', ask: 2, isOver: true }, '01150201'],
  [{ kind: 'told', ask: 1, answer: null }, '0116010100'],
  [{ kind: 'settledAsk', partition, dots: [dot] }, '0117010201000000000007ac02'],
  [{ kind: 'settled', partition, dots: [dot] }, '0118010201000000000007ac02'],
  [{ kind: 'gossip', message: gossip }, '01190400000100'],
  [{ kind: 'unreached', members: ['n1'] }, '011a01026e31'],
  [{ kind: 'rememberedBy', region: 'r2' }, '0133010c03027232'],
  [
    { kind: 'applicant', caller: { region: 'r2', introduction: Uint8Array.of(9), address: 'a', remembersUs: true } },
    '0133010d09027232010109016101',
  ],
  [
    { kind: 'admitted', lives: [{ region: 'r2', life: 7, rank: 1, isHeard: true }] },
    '0133010e0c010272320000000000070101',
  ],
  [{ kind: 'standing', standing: 0 }, '0133010f0100'],
  [{ kind: 'lastDotsAsk', writer: 7 }, '0133011006000000000007'],
  [{ kind: 'lastDots', sequences: new Map([[1, 300]]) }, '01330111040101ac02'],
  [{ kind: 'doubts', partitions: [partition], applied: [5], isCopy: true }, '0133013c06010102010501'],
  [{ kind: 'slowDisk', syncMs: 700 }, '0133011202bc05'],
  [{ kind: 'room', reserveBytes: 700, spareBytes: 2 ** 47 }, '0133011309bc0580808080808020'],
  [{ kind: 'regionClocksAsk', sentMs: 1 }, '0133014b0101'],
  [
    { kind: 'regionClocks', sentMs: 1, trustedMs: 2, regions: [{ region: 'r2', wallMs: 3, ageMs: 4 }] },
    '0133014c09010102010272320304',
  ],
  [{ kind: 'receivingFrom', region: 'r2' }, '0133011503027232'],
  [{ kind: 'outOfService', replicas: [{ partition: 2, kind: 'diverged' }] }, '0133011e0401000201'],
  [{ kind: 'snapshotAsk', partition: 2 }, '0133011f020002'],
  [{ kind: 'progressAsk', ask: 7 }, '013301200107'],
  [
    { kind: 'history', partitions: [{ partition, marks: [{ index: 5, term: 4, checksum: 9 }] }] },
    '013301280b0101020105040100000009',
  ],
  [{ kind: 'historyDiffers', differences: [{ partition, index: 5, leader: 'n1' }] }, '01330129080101020501026e31'],
  [
    {
      kind: 'copies',
      isWaiting: true,
      compared: ['n1'],
      newest: [{ index: 5, term: 4, partition, node: 'n1', voters: ['n2'], applied: 3 }],
    },
    '0133012a120101026e310105040102026e3101026e3203',
  ],
  [{ kind: 'announcement', fields: {} }, '013300'],
  [
    { kind: 'announcement', fields: { clusterVersion: { release: 5, isOrdered: true }, lineage: 5 } },
    '01330301020501020100060105',
  ],
] as unknown as readonly (readonly [PeerMessage, string])[];

test.each(frames.map(([one, hex]) => [one.kind, one, hex] as const))(
  'a message of kind %s has the bytes that other versions read and write',
  (_, one, hex) => {
    expect(toHex(encodePeerFrame([one]))).toBe(hex);
    expect(decodePeerFrame(fromHex(hex)!)).toEqual([one]);
  },
);

test('a notice of a later release reads as an empty announcement, and the rest of its frame is kept', () => {
  expect(decodePeerFrame(fromHex('0233016302bc050a01')!)).toEqual([
    { kind: 'announcement', fields: {} },
    { kind: 'peerState', storageFull: true },
  ]);
});

test('a damaged frame decodes, or is refused with a DecodeError', () => {
  const random = new SeededRandom(1);
  const failures: unknown[] = [];
  for (const [, hex] of frames)
    for (let round = 0; round < 20; round++) {
      const frame = fromHex(hex)!;
      frame[random.uint32() % frame.length] = random.uint32() % 64;
      try {
        decodePeerFrame(frame);
      } catch (error) {
        if (!(error instanceof DecodeError)) failures.push([toHex(frame), error]);
      }
    }
  expect(failures).toEqual([]);
});
