import { nodeId, partitionId, regionId, replicaId } from '@skerry/base';
import { encodeLinkFrame, features, type LinkEvents, type LogBatch, type PeerMessage } from '@skerry/replica';
import { expect, test } from 'vitest';
import { capturingLog } from '../testing/logs.ts';
import { heldBytesMax, VersionGate } from './version-gate.ts';

const south = regionId('south');

/** Frames start with the link protocol version, two bytes of the partition and the kind of message. */
const heartbeat = (partition = 0): Uint8Array => Uint8Array.of(5, 0, partition, 0);
const pull = (origin: number, from = 9): Uint8Array => Uint8Array.of(5, 0, 0, 1, 0, 0, 0, 0, 0, origin, from, 0);
const announcement = pull(1, features.length);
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
  const rejected: string[] = [];
  const lines: string[] = [];
  const clock = { ms: 0 };
  const events: LinkEvents = {
    receive: (_from, frame) => void delivered.push(frame),
    entries: (entries) => void delivered.push(entries),
    published: () => {},
    regionUp: () => {},
    regionDown: () => {},
    introduce: () => Uint8Array.of(0),
    admit: () => ({ pairing: null }),
  };
  const gate = new VersionGate(events, {
    log: capturingLog(lines),
    nowMs: () => clock.ms,
    onRejected: (region, detail) => void rejected.push(`${region}: ${detail}`),
  });
  gate.regionUp(south);
  /** Delivers heartbeats at the default interval, and calls `everySecond` after every fourth. */
  const run = (seconds: number, everySecond = (): void => {}): void => {
    for (let beat = 1; beat <= 4 * seconds; beat++) {
      clock.ms += 250;
      gate.receive(south, heartbeat());
      if (beat % 4 === 0) everySecond();
    }
  };
  return { gate, delivered, rejected, lines, clock, run };
}

test.each([
  ['0.1', pull(7), 'upgrade one release at a time'],
  ['0.2', pull(1), 'upgrade one release at a time'],
])(
  'a %s region is rejected once, with its version and the remedy, and nothing of it is delivered',
  (version, frame, remedy) => {
    const { gate, delivered, rejected, lines, run } = start();
    run(60, () => {
      gate.receive(south, frame);
      gate.entries(batch);
    });
    gate.regionDown(south);
    gate.entries(batch);
    gate.regionUp(south);
    run(60);
    expect(delivered).toEqual([]);
    expect(rejected).toEqual([
      `south: the region runs version ${version}: ${remedy}, or stop all nodes and start them on 0.7`,
    ]);
    expect(lines).toEqual([expect.stringMatching(`"region":"south".*runs version ${version}`)]);
  },
);

test('frames and log entries from a region are held until it announces version 0.3, and are then delivered in order', () => {
  const { gate, delivered } = start();
  gate.receive(south, heartbeat());
  gate.entries(batch);
  gate.receive(south, announcement);
  gate.receive(south, pull(7));
  expect(delivered).toEqual([announcement, heartbeat(), batch, pull(7)]);
});

test('a 0.3 region is not rejected, also when its announcements arrive through another node', () => {
  const { gate, delivered, rejected, run } = start();
  run(60, () => gate.inspectRelayed([relayed]));
  run(60, () => gate.receive(south, announcement));
  expect([rejected, delivered.length]).toEqual([[], 2 * 240 + 60]);
});

/** An announcement of cluster version 0.4. Only partition 0 lists the releases of its region's nodes. */
const announcementOf04 = (partition: number): Uint8Array =>
  encodeLinkFrame(partitionId(partition), {
    kind: 'announcement',
    fields: {
      clusterVersion: { release: 4, isOrdered: true },
      ...(partition === 0 && { members: [{ node: nodeId('a'), release: 4 }] }),
    },
  });

test('the traffic of a region that may run 0.4 is held until the replica has the releases of its nodes', () => {
  const { gate, delivered } = start();
  gate.receive(south, announcementOf04(1));
  gate.entries(batch);
  gate.receive(south, announcementOf04(0));
  expect(delivered).toEqual([announcementOf04(1), announcementOf04(0), batch]);
});

test('the traffic of a region whose partition 0 has no leader is held for a few seconds at most', () => {
  const { gate, delivered, rejected, run } = start();
  gate.entries(batch);
  run(4, () => gate.receive(south, announcementOf04(1)));
  expect([delivered.includes(batch), rejected]).toEqual([true, []]);
});

test('a stall, a burst, many partitions or a flapping link do not cause a region to be rejected as version 0.1', () => {
  const { gate, rejected, clock, run } = start();
  for (let partition = 0; partition < 64; partition++) {
    gate.receive(south, heartbeat(partition));
    clock.ms += 60_000;
  }
  gate.receive(south, announcement);
  for (let beat = 0; beat < 100; beat++) gate.receive(south, heartbeat());
  for (let flap = 0; flap < 100; flap++) {
    gate.regionDown(south);
    gate.regionUp(south);
    run(1);
  }
  expect(rejected).toEqual([]);
});

test('a rejected region is accepted as soon as it is upgraded, and rejected again after a downgrade', () => {
  const { gate, delivered, rejected, run } = start();
  run(10);
  gate.receive(south, announcement);
  expect(delivered).toEqual([announcement]);
  run(10);
  expect(rejected).toHaveLength(2);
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
