import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { identityFileName, readIdentityFile, writeIdentityFile } from './identity.ts';
import { openStorage } from './open-storage.ts';
import { RecordedEvents, temporaryFolder } from './testing/folders.ts';

function flipped(content: Buffer, bit: number): Buffer {
  const copy = Buffer.from(content);
  copy[bit >> 3]! ^= 1 << (bit & 7);
  return copy;
}

it('an identity file that a flipped bit makes unreadable is reported by name', () => {
  const folder = temporaryFolder();
  writeIdentityFile(folder, {
    replica: 188_888_888_888_888 as never,
    incarnation: 'a',
    createdMs: 1,
    formatVersion: 9,
  });
  const path = join(folder, identityFileName);
  const sound = readFileSync(path);
  const messages = new Set<string>();
  for (let bit = 0; bit < 8 * sound.length; bit++) {
    writeFileSync(path, flipped(sound, bit));
    try {
      readIdentityFile(folder);
    } catch (error) {
      messages.add((error as Error).message);
    }
  }
  expect(messages.size).toBeGreaterThan(2);
  expect([...messages].filter((message) => !message.includes(identityFileName))).toEqual([]);
});

it('a flipped bit in a parseable identity file or in the LMDB lock file is either detected or harmless', async () => {
  const options = { folder: temporaryFolder(), events: new RecordedEvents(), journalFileBytes: 32 * 1_024 };
  const first = await openStorage(options);
  await first.submit([{ key: 'kept', value: Uint8Array.of(1) }]);
  await first.close();
  const outcomeWith = async (file: string, bitIn: (content: Buffer) => number): Promise<unknown> => {
    const path = join(options.folder, file);
    const sound = readFileSync(path);
    writeFileSync(path, flipped(sound, bitIn(sound)));
    try {
      const storage = await openStorage(options);
      const found = storage.get('kept')?.[0];
      await storage.close();
      return found;
    } catch (error) {
      return (error as Error).message;
    } finally {
      writeFileSync(path, sound);
    }
  };
  const lastOf = (field: string) => (content: Buffer) =>
    8 * (new RegExp(`${field}.*\\w(?="?,?\n)`).exec(content.toString())![0].length + content.indexOf(field) - 1);
  expect(await outcomeWith(identityFileName, lastOf('replica'))).toMatch(/identity file/);
  expect(await outcomeWith(identityFileName, lastOf('incarnation'))).toMatch(/identity file/);
  expect(await outcomeWith(identityFileName, lastOf('createdMs'))).toBe(1);
  expect(await outcomeWith(identityFileName, lastOf('formatVersion'))).toBe(1);
  expect(await outcomeWith('data.mdb-lock', () => 0)).toBe(1);
});
