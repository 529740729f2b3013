import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { lockFileName } from '@skerry/directory-lock';
import { dataFileName } from './environment.ts';
import { formatVersion, identityFileName } from './identity.ts';
import type { FolderStorage } from './lmdb-storage.ts';
import { openStorage } from './open-storage.ts';
import { retireFolder } from './retire-folder.ts';
import { RecordedEvents, temporaryFolder } from './testing/folders.ts';
import { openTree } from './testing/trees.ts';

const events = new RecordedEvents();
const open = (folder: string, create = true): Promise<FolderStorage> => openStorage({ folder, events, create });
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Creates a data directory with one record, and closes it. */
async function madeFolder(): Promise<string> {
  const folder = temporaryFolder();
  const storage = await open(folder);
  await storage.submit([{ key: 'a', value: bytes('1') }]);
  await storage.close();
  return folder;
}

describe('the identity of a data directory', () => {
  it('is chosen at creation, survives reopening, and differs between directories', async () => {
    const [folder, other] = [temporaryFolder(), temporaryFolder()];
    const made = await open(join(folder, 'deep', 'node.1'));
    await made.close();
    const again = await open(join(folder, 'deep', 'node.1'), false);
    expect(again.identity).toEqual(made.identity);
    expect(again.identity.formatVersion).toBe(formatVersion);
    expect(Math.abs(Date.now() - again.identity.createdMs)).toBeLessThan(60_000);
    const second = await open(other);
    expect(second.identity.replica).not.toBe(made.identity.replica);
    expect(second.identity.incarnation).not.toBe(made.identity.incarnation);
    await Promise.all([again.close(), second.close()]);
  });

  it('changes if the directory is wiped', async () => {
    const folder = await madeFolder();
    const before = readFileSync(join(folder, identityFileName), 'utf8');
    for (const entry of readdirSync(folder)) rmSync(join(folder, entry));
    const storage = await open(folder);
    expect(storage.identity.replica).not.toBe((JSON.parse(before) as { replica: number }).replica);
    expect(storage.get('a')).toBeUndefined();
    await storage.close();
  });

  it('is rejected if the identity file is missing but the database has records', async () => {
    const folder = await madeFolder();
    rmSync(join(folder, identityFileName));
    await expect(open(folder)).rejects.toMatchObject({
      code: 'IDENTITY_MISMATCH',
      message: expect.stringContaining(folder),
    });
  });

  it('is rejected if the identity file exists but the database is missing', async () => {
    const folder = await madeFolder();
    rmSync(join(folder, dataFileName));
    await expect(open(folder)).rejects.toMatchObject({ code: 'IDENTITY_MISMATCH' });
    expect(existsSync(join(folder, dataFileName))).toBe(false);
  });

  it('is rejected if the identity file and the database come from different directories', async () => {
    const [folder, other] = [await madeFolder(), await madeFolder()];
    cpSync(join(other, identityFileName), join(folder, identityFileName));
    await expect(open(folder)).rejects.toMatchObject({ code: 'IDENTITY_MISMATCH' });
  });

  it('is recovered from an empty database if a crash prevented the identity file from being written', async () => {
    const folder = temporaryFolder();
    const made = await openTree({ folder, events });
    await made.close();
    rmSync(join(folder, identityFileName));
    const again = await open(folder);
    expect(again.identity).toEqual({ ...made.identity, formatVersion });
    await again.close();
  });

  it('is rejected if it declares an unsupported format version', async () => {
    const folder = await madeFolder();
    const path = join(folder, identityFileName);
    const identity = JSON.parse(readFileSync(path, 'utf8')) as object;
    writeFileSync(path, JSON.stringify({ ...identity, formatVersion: formatVersion + 1 }));
    await expect(open(folder)).rejects.toMatchObject({ code: 'FORMAT_VERSION' });
  });

  it('is reported as corrupt if the identity file is not JSON', async () => {
    const folder = await madeFolder();
    writeFileSync(join(folder, identityFileName), '');
    await expect(open(folder)).rejects.toMatchObject({ name: 'StorageCorruptError', where: identityFileName });
  });
});

describe('opening a data directory that has no storage', () => {
  // Only Linux has /proc, where no directory can be created.
  it.runIf(process.platform === 'linux')('fails immediately if the directory cannot be created', async () => {
    await expect(open('/proc/skerry/n1')).rejects.toThrow('/proc/skerry');
  });

  it('with create: false, rejects a missing directory and does not create it', async () => {
    const folder = join(temporaryFolder(), 'none');
    await expect(open(folder, false)).rejects.toMatchObject({ code: 'FOLDER_MISSING' });
    expect(existsSync(folder)).toBe(false);
  });

  it('with create: false, rejects an empty directory and leaves it empty', async () => {
    const folder = temporaryFolder();
    await expect(open(folder, false)).rejects.toMatchObject({ code: 'FOLDER_MISSING' });
    expect(readdirSync(folder)).toEqual([]);
  });
});

describe('the lock on a data directory', () => {
  const children: ChildProcess[] = [];
  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
  });

  it('rejects a second open in the same process until the first is closed', async () => {
    const folder = temporaryFolder();
    const first = await open(folder);
    await expect(open(folder)).rejects.toMatchObject({
      code: 'FOLDER_IN_USE',
      message: expect.stringContaining(String(process.pid)),
    });
    await first.submit([{ key: 'a', value: bytes('1') }]);
    await first.close();
    await (await open(folder)).close();
  });

  it('reports the PID of another process that holds it, and is released when that process is killed', async () => {
    const folder = await madeFolder();
    const child = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000); console.log("up")'], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    children.push(child);
    await new Promise((resolve) => child.stdout?.once('data', resolve));
    writeFileSync(join(folder, lockFileName), holderLine(child.pid as number));
    await expect(open(folder)).rejects.toMatchObject({
      code: 'FOLDER_IN_USE',
      message: expect.stringContaining(`process ${child.pid}`),
    });
    const gone = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await gone;
    await (await open(folder)).close();
  });

  it("is taken over if the holder's PID has been reused by another process", async () => {
    const folder = await madeFolder();
    const holder = JSON.parse(holderLine(process.pid)) as { started: string };
    writeFileSync(join(folder, lockFileName), JSON.stringify({ ...holder, started: `${Number(holder.started) - 1}` }));
    await (await open(folder)).close();
  });

  it('is taken over if a power failure left the lock file empty', async () => {
    const folder = await madeFolder();
    writeFileSync(join(folder, lockFileName), '');
    await (await open(folder)).close();
    expect(readdirSync(folder).filter((entry) => entry.startsWith(lockFileName))).toEqual([]);
  });

  it('is acquired by exactly one of several concurrent openers that find it stale', async () => {
    const folder = await madeFolder();
    writeFileSync(join(folder, lockFileName), '{"pid":4194304,"boot":"gone","started":"1"}');
    const opened = await Promise.allSettled(Array.from({ length: 5 }, () => open(folder)));
    const winners = opened.filter((result) => result.status === 'fulfilled');
    expect(winners).toHaveLength(1);
    await winners[0]?.value.close();
  });

  /** Returns the lock file content that the process `pid` would write. */
  function holderLine(pid: number): string {
    const status = execFileSync('cat', [`/proc/${pid}/stat`], { encoding: 'utf8' });
    const started = status.slice(status.lastIndexOf(')') + 2).split(' ')[19];
    return JSON.stringify({ pid, boot: readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim(), started });
  }
});

describe('retireFolder', () => {
  it('moves the contents aside, and the directory gets a new identity', async () => {
    const folder = await madeFolder();
    const before = readFileSync(join(folder, dataFileName));
    const aside = retireFolder(folder, Date.UTC(2030, 0, 2, 3, 4, 5));
    expect(aside).toBe(`${folder}.corrupt-2030-01-02T03-04-05.000Z`);
    expect(readFileSync(join(aside, dataFileName)).equals(before)).toBe(true);
    expect(readdirSync(folder)).toEqual([]);
    const old = await open(aside, false);
    const fresh = await open(folder);
    expect(fresh.identity.replica).not.toBe(old.identity.replica);
    await Promise.all([old.close(), fresh.close()]);
  });

  it('gives distinct names to two retirements in the same millisecond, and keeps the data', async () => {
    const folder = await madeFolder();
    const asides = [retireFolder(folder, 0), retireFolder(folder, 0)];
    expect(new Set(asides).size).toBe(2);
    expect(existsSync(join(asides[0] as string, dataFileName))).toBe(true);
  });

  it('rejects a directory that is open or does not exist', async () => {
    const folder = temporaryFolder();
    const storage = await open(folder);
    expect(() => retireFolder(folder)).toThrow(expect.objectContaining({ code: 'FOLDER_IN_USE' }));
    await storage.close();
    expect(() => retireFolder(join(folder, 'none'))).toThrow(expect.objectContaining({ code: 'FOLDER_MISSING' }));
  });
});
