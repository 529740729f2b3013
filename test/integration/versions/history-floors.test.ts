// The fixture `format-9-floors`: a state whose history has a renewal and was trimmed by prefix, in hexadecimal.
import { nodeId, partitionId, regionId, replicaId, utf8Encode, type ClientId } from '@skerry/base';
import { simpleConfig } from '@skerry/raft';
import { expect, test } from 'vitest';
import { answerQuery } from '../../../packages/store/replica/src/history/history-queries.ts';
import type { Command } from '../../../packages/store/replica/src/state/command.ts';
import { StateMachine } from '../../../packages/store/replica/src/state/state-machine.ts';
import { MemoryStorage } from '../../../packages/store/replica/src/store/memory-storage.ts';
import { StagedStore } from '../../../packages/store/replica/src/store/staged-store.ts';
import { readJson } from './folders.ts';

const fixture = readJson<Record<string, string>>('format-9-floors', 'records.json');
const initial = { config: simpleConfig([nodeId('n1')]), applied: 1, term: 1 };
const options = { region: regionId('r'), partition: partitionId(0), generation: 0, initial };
const ofHistory = (records: object): unknown[] => Object.entries(records).filter(([key]) => /\/0\/[HK]/.test(key));

/** Sets `config` to a, a and b in the revisions 2 to 4, and then `session` 30 times. */
function record(): Record<string, string> {
  const store = new StagedStore(new MemoryStorage());
  const state = new StateMachine(store, options);
  state.header.clusterVersion = { ...state.header.clusterVersion, release: 8 };
  const apply = (command: Command): unknown => {
    const index = state.applied + 1;
    const header = { wallMs: index, clampMs: index, clusterMs: index, replica: replicaId(7), valueBytesMax: 1_000 };
    return state.apply(index, 1, { ...header, commands: [command] });
  };
  apply({ kind: 'historySwitch', generation: 1, isEnabled: true, bytesMax: 1_500 });
  const values = [...'aab', ...Array.from({ length: 30 }, (_, i) => `${i}`.padEnd(40, '.'))];
  for (const [at, value] of values.entries()) {
    const id = { client: 'a'.repeat(32) as ClientId, sequence: at + 1, answeredBelow: at + 1 };
    apply({ kind: 'set', id, key: at < 3 ? 'config' : 'session', value: utf8Encode(value), lease: null });
  }
  state.save();
  const records = store.scan({ from: state.keys.from, to: state.keys.to });
  return Object.fromEntries(Array.from(records, ({ key, value }) => [key, Buffer.from(value).toString('hex')]));
}

test('the same writes leave the same chunks, samples and floors, as replicas of different releases require', () => {
  expect(ofHistory(record())).toEqual(ofHistory(fixture));
});

test('the recorded history shows the renewed value, and refuses the trimmed key', () => {
  const store = new StagedStore(new MemoryStorage());
  for (const [key, value] of Object.entries(fixture)) store.put(key, Uint8Array.from(Buffer.from(value, 'hex')));
  const state = new StateMachine(store, options);
  const read = (key: string, revision: number): unknown => {
    const query = { key, revision, prefix: false, after: '', limit: 1, consistent: false, changedOnly: false };
    const steps = answerQuery(state, { kind: 'range', ...query }, { partitionCount: 1 });
    for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
  };
  expect(read('config', 2)).toMatchObject({ entries: [{ value: utf8Encode('a'), modRevision: 2 }] });
  expect(read('session', 6)).toMatchObject({ code: 'HISTORY_TRIMMED' });
  expect(read('session', 33)).toMatchObject({ entries: [{ modRevision: 33 }] });
});
