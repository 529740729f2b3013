import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ByteWriter } from '@skerry/base';
import type { StorageReader, StorageWrite } from '@skerry/replica';
import { lockFileName } from '@skerry/directory-lock';
import { openEnvironment, type Environment } from '../environment.ts';
import { identityFileName, readIdentityFile, type StorageIdentity } from '../identity.ts';
import { openStorage } from '../open-storage.ts';
import { RecordedEvents, temporaryFolder } from '../testing/folders.ts';
import { openTree } from '../testing/trees.ts';
import { ensureJournal } from './carry-over.ts';

const journalFileBytes = 32 * 1_024;
const mapBytes = 64 * 1_024 * 1_024;

/** Opens the directory with or without a journal, writes `batches` more batches, and returns all records. */
async function contentOf(folder: string, journal: boolean, batches = 0): Promise<readonly string[]> {
  const storage = await (journal ? openStorage : openTree)({ folder, events: new RecordedEvents(), journalFileBytes });
  for (let i = 0; i < batches; i++)
    await storage.submit([
      { key: `k${i}`, value: new Uint8Array([i]) },
      { key: 'last', value: new Uint8Array(i) },
      { key: `k${i - 3}`, value: null },
    ]);
  const content = linesOf(storage);
  await storage.close();
  return content;
}

const linesOf = (storage: StorageReader): string[] =>
  Array.from(storage.scan({ from: '', to: '~' }), ({ key, value }) => `${key}=${value.join()}`);
const filesOf = (folder: string): readonly string[] => readdirSync(folder).filter((name) => name.startsWith('journal'));
const formatOf = (folder: string): unknown =>
  (JSON.parse(readFileSync(join(folder, identityFileName), 'utf8')) as StorageIdentity).formatVersion;

/** Copies the directory before and after each LMDB transaction, to capture what a crash at that point would leave. */
async function crashes(folder: string, carry: (environment: Environment) => Promise<unknown>): Promise<string[]> {
  const left: string[] = [];
  const copy = (): void => {
    const to = join(temporaryFolder(), 'left');
    cpSync(folder, to, { recursive: true });
    rmSync(join(to, lockFileName), { force: true });
    left.push(to);
  };
  const environment = openEnvironment(folder, mapBytes);
  const watched = new Proxy(environment, {
    get: (target, name) => {
      const value = Reflect.get(target, name, target) as unknown;
      if (typeof value !== 'function') return value;
      const call = (...args: unknown[]): unknown => Reflect.apply(value, target, args);
      if (name === 'batch') return async (...args: unknown[]) => (copy(), await call(...args), copy());
      if (name === 'transactionSync') return (...args: unknown[]) => (copy(), call(...args), copy());
      return call;
    },
  });
  await carry(watched);
  copy();
  await environment.close();
  return left;
}

describe('a data directory without a journal', () => {
  it('gains a journal when it is opened, and keeps all records', async () => {
    const folder = join(temporaryFolder(), 'node');
    const content = await contentOf(folder, false, 10);
    expect([formatOf(folder), filesOf(folder)]).toEqual([7, []]);
    expect(await contentOf(folder, true)).toEqual(content);
    expect(formatOf(folder)).toBe(9);
    expect(filesOf(folder)).not.toEqual([]);
  });

  it('keeps all records after a crash at any step of the conversion', async () => {
    const folder = join(temporaryFolder(), 'node');
    const content = await contentOf(folder, false, 20);
    const identity = readIdentityFile(folder) as StorageIdentity;
    const left = await crashes(folder, (environment) =>
      ensureJournal({ folder, environment, identity }, journalFileBytes),
    );
    expect(left.length).toBeGreaterThanOrEqual(5);
    for (const [index, one] of left.entries()) {
      expect(await contentOf(one, true), `step ${index}`).toEqual(content);
      expect(formatOf(one)).toBe(9);
    }
  });
});

describe('upgrading a format 7 data directory', () => {
  const run = (
    number: number,
    entries: readonly (readonly [string, number | 'deleted' | 'in the tree'])[],
  ): StorageWrite => {
    const writer = new ByteWriter();
    for (const [key, says] of entries) {
      writer.text(key);
      if (typeof says === 'number') writer.u8(2).bytes(Uint8Array.of(says));
      else writer.u8(says === 'deleted' ? 0 : 1);
    }
    return { key: `j/00000000000${number}`, value: writer.finish() };
  };

  it(
    'applies the latest pending change (in the j/ records) to each key, even after a crash at any step',
    { timeout: 60_000 },
    async () => {
      const folder = join(temporaryFolder(), 'node');
      const many = Array.from({ length: 2_100 }, (_, i) => [`s/many/${1_000 + i}`, i % 256] as const);
      const tree = await openTree({ folder, events: new RecordedEvents() });
      await tree.submit([
        ...['s/a', 's/b', 's/c', 's/d'].map((key) => ({ key, value: Uint8Array.of(9) })),
        run(1, [['s/a', 1], ['s/b', 1], ['s/c', 1], ['s/e', 'deleted'], ...many]),
        run(2, [
          ['s/a', 2],
          ['s/b', 'deleted'],
          ['s/c', 'in the tree'],
          ['s/e', 2],
        ]),
      ]);
      await tree.close();
      const wanted = ['s/a=2', 's/c=9', 's/d=9', 's/e=2', ...many.map(([key, value]) => `${key}=${value}`)];
      const identity = readIdentityFile(folder) as StorageIdentity;
      const left = await crashes(folder, (environment) =>
        ensureJournal({ folder, environment, identity }, journalFileBytes),
      );
      expect(left.length).toBeGreaterThanOrEqual(11);
      for (const [index, one] of left.entries()) expect(await contentOf(one, true), `step ${index}`).toEqual(wanted);
    },
  );
});
