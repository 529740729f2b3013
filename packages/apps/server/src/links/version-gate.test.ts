import { partitionId, regionId, replicaId } from '@skerry/base';
import { encodeLinkFrame, type LinkEvents, type LogBatch, type PeerMessage } from '@skerry/replica';
import { expect, test } from 'vitest';
import { heldBytesMax, VersionGate } from './version-gate.ts';

const south = regionId('south');

/** Frames start with the link protocol version, two bytes of the partition and the kind of message. */
const heartbeat = (): Uint8Array => Uint8Array.of(5, 0, 0, 0);
const pull = (origin: number, from = 9): Uint8Array => Uint8Array.of(5, 0, 0, 1, 0, 0, 0, 0, 0, origin, from, 0);
const announcement = encodeLinkFrame(partitionId(0), { kind: 'announcement', fields: {} });
const relayed: PeerMessage = {
  kind: 'relay',
  partition: partitionId(0),
  region: south,
  frame: announcement,
  note: true,
};
const batch: LogBatch = {
  partition: partitionId(0),
  region: south,
  origin: replicaId(7),
  first: 1,
  last: 1,
  bytes: Uint8Array.of(1),
};

function start() {
  const delivered: unknown[] = [];
  const events: LinkEvents = {
    receive: (_from, frame) => void delivered.push(frame),
    entries: (entries) => void delivered.push(entries),
    published: () => {},
    regionUp: () => {},
    regionDown: () => {},
    introduce: () => Uint8Array.of(0),
    admit: () => ({ pairing: 'any' }),
  };
  const gate = new VersionGate(events);
  gate.regionUp(south);
  return { gate, delivered };
}

test('frames and log entries from a region are held until it announces its version, and are then delivered in order', () => {
  const { gate, delivered } = start();
  gate.receive(south, heartbeat());
  gate.entries(batch);
  gate.receive(south, announcement);
  gate.receive(south, pull(7));
  expect(delivered).toEqual([announcement, heartbeat(), batch, pull(7)]);
});

test('log entries that the message broker stored for a region are delivered while that region is down', () => {
  const { gate, delivered } = start();
  gate.regionDown(south);
  gate.entries(batch);
  expect(delivered).toEqual([batch]);
});

test("the log entries that are held until a region's version is known are limited in total size", () => {
  const { gate, delivered } = start();
  const half = { ...batch, bytes: new Uint8Array(heldBytesMax / 2) };
  for (let count = 0; count < 5; count++) gate.entries(half);
  gate.inspectRelayed([relayed]);
  expect(delivered).toHaveLength(2);
});
