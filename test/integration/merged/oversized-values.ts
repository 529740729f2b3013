/* Values of every type that stay within the limits in each of three regions, and exceed them once they have merged. */
import type { Client, WatchedChange } from '@skerry/client';
import { loadDocumentEngine } from '../../../packages/store/crdt/src/index.ts';

/** What one region writes while it is disconnected. */
export interface Share {
  /** The sizes of the elements, fields and siblings, which repeat until the value is full. */
  readonly sizes: readonly number[];
  readonly isBinary: boolean;
  readonly chunkCount: number;
}

const amountMax = Number.MAX_SAFE_INTEGER;

/** Fills each value up to `bytesMax`. The keys start with `m/`. */
export async function writeShare(db: Client, { sizes, isBinary, chunkCount }: Share, bytesMax: number): Promise<void> {
  const { home } = db;
  const textOf = (at: number): string =>
    `${home}:${at}:`.padEnd(sizes[at % sizes.length] ?? 0, '"é'[at % 2]).slice(0, bytesMax / 4);
  const bytesOf = (at: number): Uint8Array =>
    Buffer.concat([Buffer.from(textOf(at)), Buffer.alloc(isBinary ? 1 : 0, 0xff)]);
  await untilFull((at) => db.setOf('m/set', { as: 'bytes' }).add(bytesOf(at)));
  await untilFull((at) => db.map('m/map').update({ [`${home}/${at}`]: [textOf(at)] }));
  for (let at = 0; at < 16; at++) await db.multi('m/siblings').set(`${home}:${at}`);
  await db.multi('m/multi').set(home.padEnd(bytesMax, '.'));
  for (let times = 0; times < 2; times++) await db.counter('m/counter').add(-amountMax);
  await db.boundedCounter('m/bounded').add(amountMax);
  await db.flag('m/flag').enable();
  await db.setOf('m/expiring').add(home.padEnd(bytesMax - 16, '.'), { expiresAtMs: Date.UTC(2_999) });
  await db
    .document('m/document')
    .change((draft) => void (draft[home] = new Uint8Array(Math.floor(0.7 * bytesMax)).map(noise)));
  // Nodes trust the count of operations, so a long history needs no large document.
  const engine = await loadDocumentEngine();
  const bytes = engine.edit([], Buffer.from(home).toString('hex'), (draft) => void (draft[home] = 1)) as Uint8Array;
  for (let at = 0; at < chunkCount; at++) {
    const change = { type: 'document', action: 'change', bytes, operations: at === 0 ? 40_000 : 0 } as const;
    await db.restore('m/history', [change], { mode: at === 0 ? 'create' : 'update' });
  }
}

/** Bytes that Automerge cannot compress. */
function noise(_: number, at: number): number {
  return Math.imul(Math.imul(at + 1, 0x9e37_79b1) ^ (at << 7), 0x85eb_ca6b + at) >>> 24;
}

async function untilFull(write: (at: number) => Promise<unknown>): Promise<void> {
  try {
    for (let at = 0; ; at++) await write(at);
  } catch (error) {
    if ((error as { readonly code?: string }).code !== 'LIMIT_EXCEEDED') throw error;
  }
}

export type Contents = Record<string, unknown>;

/** What users see of each key under `m/`, without the parts that only describe how it came about. */
export async function contentsOf(db: Client): Promise<Contents> {
  const contents: Contents = {};
  for await (const entry of db.entries('m/', { as: 'bytes' })) contents[entry.key] = contentOf(entry);
  return contents;
}

export function contentOf({
  value,
  view,
  expiresAtMs,
}: Pick<WatchedChange<Uint8Array>, 'value' | 'view' | 'expiresAtMs'>): unknown {
  const text = (all: readonly Uint8Array[]): string[] => all.map((one) => Buffer.from(one).toString('latin1'));
  switch (view?.type) {
    case undefined:
      return { value: value && text([value]), expiresAtMs };
    case 'register':
      return { value: text([view.value]), expiresAtMs };
    case 'map':
      return { map: view.map, expiresAtMs };
    case 'set':
      return { elements: text(view.elements), expiresAtMs };
    case 'multiRegister':
      return { values: text(view.values), expiresAtMs };
    case 'counter':
    case 'boundedCounter':
      return { total: view.total, type: view.type, expiresAtMs };
    case 'flag':
      return { enabled: view.enabled, expiresAtMs };
    case 'document':
      return { chunks: text(view.chunks).join(''), expiresAtMs };
  }
}
