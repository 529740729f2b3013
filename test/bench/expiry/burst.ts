import { randomUUID } from 'node:crypto';
import { connect, type Client } from '@skerry/client';
import { inParallel } from '../../scenarios/lib/in-parallel.ts';
import { pause } from '../../support/harness/until.ts';
import { skerrySystem } from '../clusters/skerry.ts';
import { judged, type Figure } from '../figures.ts';
import type { Flags } from '../flags.ts';
import { MeasuredSystem, type Measurement } from '../lib/measured-system.ts';
import { repositoryRoot } from '../lib/programs.ts';
import type { ModeContext } from '../modes.ts';
import { atMost, type ExpiryData } from './report.ts';

const prefix = 'session/';
const retentionMs = 10_000;
const keysPerTransaction = 100;
/** The probe first runs alone for this long, to show the gaps that the machine causes. */
const controlMs = 3_000;
/** The measurement starts this long before the deadline. */
const leadMs = 1_000;

interface Burst {
  readonly keys: readonly string[];
  readonly valueBytes: number;
  readonly expiresAtMs: number;
}

export async function measureExpiryBurst(flags: Flags, { folder, say }: ModeContext): Promise<ExpiryData> {
  const { nodes, seconds, profile: profileFolder } = flags;
  const [count, valueBytes] = [flags.keys[0] as number, flags.valueBytes[0] as number];
  const settings = { timing: { tombstoneKeepMs: retentionMs } };
  const system = skerrySystem('skerry', repositoryRoot, { partitions: null, settings });
  const measured = await MeasuredSystem.start(system, { nodes, folder, profileFolder });
  const db = await connect({ endpoints: measured.cluster.target.endpoints });
  try {
    const fillMs = await estimateFillMs(db, count, valueBytes);
    const keys = randomKeys(prefix, count);
    const burst = { keys, valueBytes, expiresAtMs: Date.now() + fillMs + controlMs + 8_000 };
    say(`Writing ${count} keys that expire in ${Math.round((burst.expiresAtMs - Date.now()) / 1_000)} s…`);
    await fill(db, keys, burst);
    return {
      method:
        `In a region of ${nodes} nodes, ${count.toLocaleString('en')} random keys of ${valueBytes} bytes have the same deadline. The measurement lasts for ${seconds} s after it, and includes their deletion after a retention of ${retentionMs / 1_000} s. ` +
        'A probe makes one consistent write after another. A second process watches the keys, and repeatedly gets and lists them, both locally and consistently.',
      figures: await observe(measured, db, { ...burst, endMs: burst.expiresAtMs + seconds * 1_000 }),
    };
  } finally {
    await db.close();
    await measured.stop();
  }
}

function randomKeys(under: string, length: number): string[] {
  return Array.from({ length }, () => under + randomUUID());
}

/** The deadline must follow the last write, so a tenth as many lasting keys warm the nodes up, and another tenth times them. */
async function estimateFillMs(db: Client, count: number, valueBytes: number): Promise<number> {
  const [tenth, lasting] = [Math.ceil(count / 10), { valueBytes, expiresAtMs: Date.now() + 86_400_000 }];
  await fill(db, randomKeys('cold/', tenth), lasting);
  const startMs = Date.now();
  await fill(db, randomKeys('warm/', tenth), lasting);
  return 12 * (Date.now() - startMs);
}

export async function fill(
  db: Client,
  keys: readonly string[],
  { valueBytes, expiresAtMs }: Omit<Burst, 'keys'>,
): Promise<void> {
  const value = 'v'.repeat(valueBytes);
  await inParallel({ count: Math.ceil(keys.length / keysPerTransaction), open: 8 }, async (batch) => {
    const batchKeys = keys.slice(batch * keysPerTransaction, (batch + 1) * keysPerTransaction);
    await db.txn({ then: batchKeys.map((key) => ({ set: key, value, expiresAtMs })) });
  });
}

type Observed = Burst & { readonly endMs: number };

async function observe(measured: MeasuredSystem, db: Client, burst: Observed): Promise<Figure<string>[]> {
  const restMs = burst.expiresAtMs - leadMs - controlMs - Date.now();
  if (restMs < 0) throw new Error(`writing the keys took ${-restMs} ms too long. Repeat the run on an idle machine`);
  await pause(restMs);
  const control = await probe(measured, controlMs);
  const termBefore = await termOf(measured);
  const [during, events, reads] = await Promise.all([
    probe(measured, burst.endMs - Date.now()),
    eventFigures(db, burst),
    readFigures(db, burst),
  ]);
  let left = 0;
  for await (const _ of db.entries(prefix, { keysOnly: true, withExpired: true })) left++;
  return [
    judged('elections', atMost(0, 'count', 'Elections'), { value: (await termOf(measured)) - termBefore }),
    judged('gap', atMost(250, 'ms', 'Longest gap of the probe'), {
      value: during.latency.maxMs,
      note: `${control.latency.maxMs.toFixed(0)} ms in ${controlMs / 1_000} s before the deadline`,
    }),
    judged('failed', atMost(0, 'count', 'Failed writes of the probe'), { value: during.failed }),
    judged('left', atMost(0, 'count', 'Keys that are still stored at the end'), { value: left }),
    ...reads,
    ...events,
  ];
}

async function probe(measured: MeasuredSystem, measureMs: number): Promise<Measurement> {
  const load = { workload: 'set', keys: 1, valueBytes: 16, distribution: 'uniform', seed: 1 } as const;
  const [result] = (await measured.measureNow({ ...load, kind: 'closed', inFlight: 1, warmUpMs: 0, measureMs })) ?? [];
  if (result === undefined) throw new Error('the probe returned no measurement');
  return result;
}

async function termOf({ cluster }: MeasuredSystem): Promise<number> {
  return Math.max(...((await cluster.raftStates?.()) ?? []).map(({ term }) => term));
}

async function eventFigures(db: Client, { keys, expiresAtMs, endMs }: Observed): Promise<Figure<string>[]> {
  const signal = AbortSignal.timeout(endMs - Date.now());
  const expired = new Set<string>();
  const delaysMs: number[] = [];
  try {
    for await (const { events } of db.watch(prefix, { prefix: true, fromNow: true, signal })) {
      for (const event of events) {
        if (event.expired === true) expired.add(event.key);
        delaysMs.push(Date.now() - expiresAtMs);
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return [
    judged('events-missing', atMost(0, 'count', 'Keys without an expiry event'), { value: keys.length - expired.size }),
    judged('events-extra', atMost(0, 'count', 'Other events'), { value: delaysMs.length - expired.size }),
    judged('event-first', atMost(null, 'ms', 'Delay of the first event'), { value: delaysMs[0] ?? null }),
    judged('event-last', atMost(null, 'ms', 'Delay of the last event'), { value: delaysMs.at(-1) ?? null }),
  ];
}

/** A read is as late as its start, if it still returns a value. The gets read the key that the sweep reaches last. */
async function readFigures(db: Client, { keys, expiresAtMs, endMs }: Observed): Promise<Figure<string>[]> {
  const last = keys.reduce((greatest, key) => (key > greatest ? key : greatest));
  const reads = [true, false].flatMap((consistent) => [
    async () => (await db.get(last, { consistent })).value !== null,
    async () => (await db.list(prefix, { consistent, limit: 10 })).entries.length > 0,
  ]);
  let [lateMs, slowestMs, early] = [0, 0, 0];
  const repeat = async (findsValue: () => Promise<boolean>): Promise<void> => {
    for (let startMs = Date.now(); startMs < endMs; startMs = Date.now()) {
      if (await findsValue()) lateMs = Math.max(lateMs, startMs - expiresAtMs);
      else if (Date.now() < expiresAtMs) early++;
      slowestMs = Math.max(slowestMs, Date.now() - startMs);
      await pause(200);
    }
  };
  await Promise.all(reads.map(repeat));
  return [
    judged('read-late', atMost(1_000, 'ms', 'Latest read of a value after its deadline'), { value: lateMs }),
    judged('read-early', atMost(0, 'count', 'Reads that missed a value before its deadline'), { value: early }),
    judged('read-slowest', atMost(null, 'ms', 'Slowest read'), { value: slowestMs }),
  ];
}
