/* Documents on real nodes: histories that merges have overfilled, lost assignments, and changes of vanished documents. */
import type { Client, DocumentOf } from '@skerry/client';
import { loadDocumentEngine, type DocumentEngine } from '@skerry/crdt';
import type { ValueChange } from '@skerry/protocol';
import { deflateRawSync } from 'node:zlib';
import { ByteReader, ByteWriter } from '@skerry/base';
import { beforeAll, describe, expect, test } from 'vitest';
import { useRulesOf } from '@skerry/replica/testing';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

type Json = Record<string, unknown>;
type Chunk = { readonly bytes: Uint8Array; readonly operations: number };

const tombstoneKeepMs = 1_000;
const untilCollectedMs = 20_000;
let engine: DocumentEngine;

beforeAll(async () => {
  engine = await loadDocumentEngine();
});

/** Sends bytes as a client of any release does after its read. */
function send(db: Client, key: string, change: Chunk & { readonly context?: string }, consistent = true) {
  const action = change.context === undefined ? 'change' : 'compact';
  return db['typed'].update(key, { type: 'document', action, ...change } as ValueChange, { consistent });
}

async function chunksOf(db: Client, key: string): Promise<readonly Uint8Array[]> {
  const [entry] = (await db.list(key)).entries;
  return entry?.view?.type === 'document' ? entry.view.chunks : [];
}

/** A change by a new actor that refers to nothing in the document, so only its dependencies tell where it belongs. */
async function lateChange(db: Client, key: string, actor = 'ab'): Promise<Chunk> {
  return engine.change(await chunksOf(db, key), actor, (draft) => (draft['late'] = true)).change!;
}

function compressed({ bytes, operations }: Chunk): Chunk {
  const contents = deflateRawSync(new ByteReader(bytes.subarray(9)).bytes());
  return { bytes: new ByteWriter().raw(bytes.subarray(0, 8)).u8(2).bytes(contents).finish(), operations };
}

async function count(document: DocumentOf<Json>, ...numbers: readonly number[]): Promise<void> {
  for (const n of numbers) await document.change((draft) => (draft['n'] = n));
}

describe('in one region', () => {
  let cluster: VirtualCluster;
  let db: Client;

  beforeAll(async () => {
    cluster = await startVirtualCluster({ timing: { tombstoneKeepMs }, limits: { valueBytesMax: 8_192 } });
    db = await cluster.connect();
    return () => cluster.close();
  });

  const ends: Record<string, (document: DocumentOf<Json>) => Promise<unknown>> = {
    'is deleted': ({ key }) => db.delete(key),
    'is deleted and collected': async ({ key }) => {
      await db.delete(key);
      await cluster.advance(untilCollectedMs);
    },
    'is recreated and compacted': async (document) => {
      await db.delete(document.key);
      await count(document, 3, 4, 5);
      await document.compact();
    },
    'is collected, recreated and compacted twice': async (document) => {
      await ends['is deleted and collected']!(document);
      for (const _ of [1, 2]) {
        await count(document, 3, 4);
        await document.compact();
      }
    },
    'is replaced by an earlier copy of itself': async (document) => {
      const { bytes } = engine.compact((await chunksOf(db, document.key)).slice(0, 1));
      await db.delete(document.key);
      await document.apply(bytes);
    },
  };

  test.for(Object.keys(ends))('a change is refused without a trace if its document %s', async (end) => {
    const document = db.document(end);
    await count(document, 1, 2);
    const change = await lateChange(db, end);
    await ends[end]!(document);
    const before = await chunksOf(db, end);
    for (const form of [change, compressed(change)])
      for (const consistent of [true, false])
        await expect(send(db, end, form, consistent)).rejects.toMatchObject({ code: 'NOT_FOUND', definite: true });
    expect(await chunksOf(db, end)).toEqual(before);
  });

  test.for(['compacted', 'imported'])('a change of an earlier state joins a document that was %s', async (how) => {
    const document = db.document(`${how}/from`);
    await count(document, 0);
    await db.delete(document.key);
    await count(document, 1);
    const change = compressed(await lateChange(db, document.key));
    await count(document, 2, 3);
    await document.compact();
    const target = how === 'compacted' ? document : db.document(`${how}/to`);
    await target.apply((await chunksOf(db, document.key))[0]!);
    await target.apply(change.bytes);
    expect((await target.get()).value).toEqual({ n: 3, late: true });
  });

  test('a save writes only differences, and a read shows how full the history is', async () => {
    const document = db.document('saved');
    const content = { text: 'some words '.repeat(180), tags: ['a', 'b'], at: '2027-01-01T00:00:00.000Z' };
    expect(await document.save(content)).toMatchObject({ outcome: 'applied', value: content });
    const before = await document.get();
    expect((await document.save(content)).version).toBe(before.version);
    await document.save({ ...content, at: '2027-01-01T00:00:01.000Z' });
    const { history } = await document.get();
    expect(history).toEqual({
      percent: Math.floor(history!.bytes / 81.92),
      operations: before.history!.operations + 25,
      operationsMax: 100_000,
      bytes: (await chunksOf(db, 'saved')).reduce((sum, { length }) => sum + length, 0),
      bytesMax: 8_192,
    });
  });

  test('a save of an empty object creates the document', async () => {
    await db.document('empty').save({});
    expect((await db.document('empty').get()).value).toEqual({});
  });
});

test.for([
  [7, 'applied'],
  [8, 'NOT_FOUND'],
] as const)(
  'in a log of cluster version 0.%i, a late change with a long, compressed message gets %s',
  async ([release, result]) => {
    useRulesOf(release);
    await using cluster = await startVirtualCluster({ release });
    const db = await cluster.connect();
    const document = db.document('d');
    await count(document, 1);
    const { bytes, operations } = await lateChange(db, 'd');
    await db.delete('d');
    await document.apply(engine.compact([engine.edit([], 'cd', (draft) => (draft['n'] = 2))!]).bytes);
    // The message follows one dependency, an actor of one byte, and three numbers of one byte.
    const contents = new ByteReader(bytes.subarray(9)).bytes();
    const longer = new ByteWriter().raw(contents.subarray(0, 38)).text('x'.repeat(5_000)).raw(contents.subarray(39));
    const change = new ByteWriter().raw(bytes.subarray(0, 9)).bytes(longer.finish()).finish();
    const sent = send(db, 'd', compressed({ bytes: change, operations }));
    expect(await sent.then(({ outcome }) => outcome).catch(({ code }: { code: string }) => code)).toBe(result);
  },
);

test('a pending change goes to the ledger if its document was collected and recreated meanwhile', async () => {
  await using cluster = await startVirtualCluster({ regions: { eu: 3 }, timing: { tombstoneKeepMs } });
  const first = await cluster.connect();
  await count(first.document('d'), 1, 2);
  await cluster.converged();
  const change = await lateChange(first, 'd');
  await first.close();
  for (const node of ['eu-2', 'eu-3']) cluster.stop(node);
  const alone = await cluster.connect();
  const { receipt = '' } = await send(alone, 'd', change, false);
  await alone.close();
  cluster.stop('eu-1');
  await Promise.all(['eu-2', 'eu-3'].map((node) => cluster.restart(node)));
  const db = await cluster.connect();
  await db.delete('d');
  await cluster.advance(untilCollectedMs);
  await count(db.document('d'), 3);
  await cluster.restart('eu-1');
  await cluster.converged();
  expect(await chunksOf(db, 'd')).toHaveLength(1);
  expect((await db.conflicts('d')).entries).toMatchObject([{ loser: { chunks: [change.bytes] } }]);
  expect(await db.receipt(receipt).state()).toMatchObject({ state: 'superseded' });
});

test("an evicted region's change goes to the ledger if its document was collected and recreated twice", async () => {
  await using cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 }, timing: { tombstoneKeepMs } });
  const [eu, us] = [await cluster.connect('eu'), await cluster.connect('us')];
  await count(eu.document('d'), 1);
  await cluster.converged();
  cluster.cut('us');
  await us.document('d').change((draft) => (draft['late'] = true));
  await cluster.advance(untilCollectedMs);
  await cluster.finish(eu.evictRegion('us'));
  await eu.delete('d');
  await cluster.advance(untilCollectedMs);
  await count(eu.document('d'), 2);
  await eu.delete('d');
  await count(eu.document('d'), 3);
  cluster.heal();
  await cluster.converged();
  expect([(await chunksOf(eu, 'd')).length, (await chunksOf(us, 'd')).length]).toEqual([1, 1]);
  const records = [...(await eu.conflicts('d')).entries, ...(await us.conflicts('d')).entries];
  expect(records.map(({ reason }) => reason)).toContain('documentDeleted');
});

test('a document that took a change without its dependencies before the upgrade stays usable', async () => {
  useRulesOf(6);
  await using cluster = await startVirtualCluster({ release: 6 });
  const db = await cluster.connect();
  const document = db.document('d');
  const old = engine.change([], 'ab', (draft) => (draft['n'] = 1)).change!;
  await count(document, 2);
  await send(db, 'd', engine.change([old.bytes], 'ab', (draft) => (draft['late'] = true)).change!);
  // A client of 0.6 finds its change in the document and keeps its actor, whose sequence numbers then repeat.
  let usable = (await chunksOf(db, 'd')).slice(0, 1);
  for (const n of [3, 4]) {
    const change = engine.change(usable, 'ab', (draft) => (draft['n'] = n)).change!;
    await send(db, 'd', change);
    usable = [...usable, change.bytes];
  }
  await document.apply(engine.edit(usable, 'cd', (draft) => (draft['applied'] = true))!);
  await document.compact();
  await count(document, 5);
  expect((await (await cluster.connect()).document('d').get()).value).toEqual({ n: 5, applied: true });
});

describe('in three regions', () => {
  const regions = ['eu', 'us', 'ap'];
  let cluster: VirtualCluster;
  let dbs: [Client, Client, Client];

  beforeAll(async () => {
    const limits = { valueBytesMax: 8_192 };
    cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 }, timing: { tombstoneKeepMs }, limits });
    dbs = [await cluster.connect('eu'), await cluster.connect('us'), await cluster.connect('ap')];
    return () => cluster.close();
  });

  async function disconnected(write: (db: Client, at: number) => Promise<unknown>): Promise<void> {
    await cluster.converged();
    for (const region of regions) cluster.cut(region);
    for (const [at, db] of dbs.entries()) await write(db, at);
    cluster.heal();
    await cluster.converged();
  }

  test('a history that merges have overfilled can be read, watched, compacted and copied, but not changed', async () => {
    // Nodes trust the count of operations. The release tier writes real ones, which takes several seconds.
    await disconnected((db, at) => {
      const content = Uint8Array.from({ length: 4_000 }, (_, i) => Math.sin(i * (at + 1)) * 1e6);
      const { bytes } = engine.change([], `a${at}`, (draft) => (draft[`f${at}`] = content)).change!;
      return send(db, 'full', { bytes, operations: 68_000 });
    });
    const [db] = dbs;
    const document = db.document('full');
    const { value, history } = await document.get();
    expect([Object.keys(value!), history]).toMatchObject([['f0', 'f1', 'f2'], { operations: 204_000 }]);
    for await (const first of document.watch()) {
      expect(first.value).toEqual(value);
      break;
    }
    const { view } = await db['typed'].read('full', 'document', {});
    if (view?.type !== 'document') throw new Error('the key is not a document');
    await send(db, 'full', { ...engine.compact(view.chunks), operations: 204_000, context: view.context });
    await cluster.converged();
    expect((await chunksOf(dbs[1], 'full')).map(({ length }) => length > 8_192)).toEqual([true]);

    const message = expect.stringMatching(/"full".*skerry doc copy.*map/);
    await expect(count(document, 1)).rejects.toMatchObject({ code: 'LIMIT_EXCEEDED', message });
    expect((await document.get()).value).toEqual(value);
  });

  test('the values that lost concurrent assignments can be shown until the field is assigned again', async () => {
    const content = { state: 'open', text: 'The first sentence. The second sentence. The third one.', list: [0] };
    await dbs[0].document('lost').save(content);
    const edits = [
      { state: 'paid', text: content.text.replace('first', 'initial') },
      { state: 'void', text: content.text.replace('third', 'last') },
      { list: [0, 1] },
    ];
    await disconnected((db, at) => db.document('lost').save({ ...content, ...edits[at] }));
    const document = dbs[2].document('lost');
    await document.compact();
    const { value } = await document.get();
    expect(value).toMatchObject({ text: 'The initial sentence. The second sentence. The last one.', list: [0, 1] });
    const lost = [value!['state'] === 'paid' ? 'void' : 'paid'];
    expect((await document.conflicts()).value).toEqual([{ path: ['state'], value: value!['state'], lost }]);
    await document.change((draft) => (draft['state'] = 'settled'));
    expect((await document.conflicts()).value).toEqual([]);
  });

  test("another region's change goes to the ledger, and does not join the recreated document", async () => {
    await count(dbs[0].document('ended'), 1);
    await disconnected(async (db, at) => {
      const document = db.document('ended');
      if (at === 1) await document.change((draft) => (draft['late'] = true));
      if (at !== 0) return;
      await db.delete('ended');
      await count(document, 2, 3);
      await document.compact();
    });
    for (const db of dbs) {
      expect(await chunksOf(db, 'ended')).toHaveLength(1);
      expect((await db.document('ended').get()).value).toEqual({ n: 3 });
    }
    expect((await dbs[1].conflicts('ended')).entries).toMatchObject([{ reason: 'documentDeleted' }]);
  });
});
