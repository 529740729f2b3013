// The fixture `format-9-renewals`: a command that renews leases, and their records after it, in hexadecimal.
import { ByteReader, partitionId } from '@skerry/base';
import { expect, test } from 'vitest';
import { commandBytes, decodeCommand } from '../../../packages/store/replica/src/state/command.ts';
import { Leases } from '../../../packages/store/replica/src/state/leases/leases.ts';
import { stateKeys } from '../../../packages/store/replica/src/store/keys.ts';
import { MemoryStorage } from '../../../packages/store/replica/src/store/memory-storage.ts';
import { StagedStore } from '../../../packages/store/replica/src/store/staged-store.ts';
import { readJson } from './folders.ts';

const fixture = readJson<{ command: string; records: Record<string, string> }>('format-9-renewals', 'records.json');
const keys = stateKeys(partitionId(0), 0);
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const leasesIn = (store: StagedStore): Leases => new Leases(keys, store, { owns: () => true, clusterMs: 256 });

test('the command leaseRenewals keeps its bytes', () => {
  const command = decodeCommand(new ByteReader(Buffer.from(fixture.command, 'hex')));
  expect(command).toMatchObject({ waitMs: 200, endedByMs: 300, renewals: [{ lease: 'l', authorizedAtMs: 400 }] });
  expect(hex(commandBytes(command))).toBe(fixture.command);
});

test('renewed leases keep their keys and their bytes', () => {
  const store = new StagedStore(new MemoryStorage());
  const leases = leasesIn(store);
  for (const lease of ['b', 'a']) {
    leases.extend(lease, { ttlMs: 4_096, order: 0 }, 0);
    leases.renew(lease, leases.recordOf(lease)!, 256);
  }
  leases.stageRenewals();
  const stored = Array.from(store.scan({ from: keys.from, to: keys.to }), ({ key, value }) => [key, hex(value)]);
  expect(Object.fromEntries(stored)).toEqual(fixture.records);
});

test('the recorded leases expire at the time of their page', () => {
  const store = new StagedStore(new MemoryStorage());
  for (const [key, value] of Object.entries(fixture.records)) store.put(key, Buffer.from(value, 'hex'));
  expect(leasesIn(store).find('a')).toMatchObject({ ttlMs: 4_096, expiresMs: 4_352 });
  expect([4_351, 4_352].map((clusterMs) => leasesIn(store).listExpired(clusterMs, 9))).toEqual([[], ['b', 'a']]);
});
