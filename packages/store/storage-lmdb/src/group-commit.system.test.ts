import { describe, expect, it, vi } from 'vitest';
import { StorageFailedError } from '@skerry/replica';
import { GroupCommit, type GroupSize } from './group-commit.ts';
import { decodeKey, encodeBatch, type EncodedBatch } from './record.ts';

class OutOfSpace extends Error {}

/** A fake disk that records committed groups and fails on demand. */
class FakeDisk {
  readonly groups: string[][] = [];
  readonly stalls: boolean[] = [];
  free = true;
  fits: (size: GroupSize) => boolean = () => true;
  /** Errors for the next commits to throw, one per commit. */
  readonly failures: Error[] = [];
  attempts = 0;
  /** While set, commits wait for this promise. */
  hang: Promise<void> | null = null;
  readonly commits: GroupCommit<EncodedBatch> = new GroupCommit({
    commit: (group) => this.#commit(group),
    isOutOfSpace: (error) => error instanceof OutOfSpace,
    mayFit: (size) => this.free && this.fits(size),
    onStalled: (stalled) => this.stalls.push(stalled),
    limits: { groupBytesMax: 100, retryMsMin: 1, retryMsMax: 4 },
  });

  submit(name: string, valueBytes = 4): Promise<void> {
    return this.commits.submit(encodeBatch([{ key: name, value: new Uint8Array(valueBytes) }]));
  }

  get committed(): string[] {
    return this.groups.flat();
  }

  async #commit(group: readonly EncodedBatch[]): Promise<void> {
    this.attempts += 1;
    const failure = this.failures.shift();
    await this.hang;
    await nextTurn();
    if (failure !== undefined) throw failure;
    this.groups.push(group.flatMap((batch) => batch.keys.map(decodeKey)));
  }
}

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe('GroupCommit', () => {
  it('groups synchronous submits into one transaction, and those that arrive during a commit into the next', async () => {
    const disk = new FakeDisk();
    const first = [disk.submit('a'), disk.submit('b')];
    await nextTurn();
    expect(disk.attempts).toBe(1);
    await Promise.all([...first, disk.submit('c'), disk.submit('d')]);
    expect(disk.groups).toEqual([
      ['a', 'b'],
      ['c', 'd'],
    ]);
  });

  it('limits a transaction to groupBytesMax, but never splits or rejects a larger submit', async () => {
    const disk = new FakeDisk();
    await Promise.all([
      disk.submit('a', 60),
      disk.submit('b', 60),
      disk.submit('c', 500),
      disk.submit('d', 10),
      disk.submit('e', 10),
    ]);
    expect(disk.groups).toEqual([['a'], ['b'], ['c'], ['d', 'e']]);
  });

  it('starts a transaction only after the previous one has settled', async () => {
    const disk = new FakeDisk();
    let release = (): void => {};
    disk.hang = new Promise((resolve) => (release = resolve));
    const submits = [disk.submit('a')];
    await nextTurn();
    submits.push(disk.submit('b'));
    for (let i = 0; i < 5; i++) await nextTurn();
    expect(disk.attempts).toBe(1);
    disk.hang = null;
    release();
    await Promise.all(submits);
    expect(disk.committed).toEqual(['a', 'b']);
  });

  it('retries submits in order when the disk is full, and reports when it stalls and resumes', async () => {
    const disk = new FakeDisk();
    const resolved: string[] = [];
    disk.failures.push(new OutOfSpace(), new OutOfSpace(), new OutOfSpace());
    const names = ['a', 'b', 'c', 'd'];
    await Promise.all(names.map((name) => disk.submit(name).then(() => resolved.push(name))));
    expect(disk.committed).toEqual(names);
    expect(resolved).toEqual(names);
    expect(disk.stalls).toEqual([true, false]);
  });

  it('attempts no write while the disk has no space, and retries immediately on retryNow', async () => {
    const disk = new FakeDisk();
    disk.free = false;
    const submit = disk.submit('a');
    await vi.waitFor(() => expect(disk.stalls).toEqual([true]));
    const pendingMs = disk.commits.pendingForMs();
    await vi.waitFor(() => expect(disk.commits.pendingForMs()).toBeGreaterThan(pendingMs + 20));
    expect(disk.attempts).toBe(0);
    disk.free = true;
    disk.commits.retryNow();
    await submit;
    expect(disk.attempts).toBe(1);
    expect(disk.commits.pendingForMs()).toBe(0);
  });

  it('commits submits one at a time, without stalling, if each fits on the disk but the group does not', async () => {
    const disk = new FakeDisk();
    disk.fits = ({ records }) => records === 1;
    await Promise.all(['a', 'b', 'c'].map((name) => disk.submit(name)));
    expect(disk.groups).toEqual([['a'], ['b'], ['c']]);
    expect(disk.stalls).toEqual([]);
  });

  it('after an I/O error, rejects all pending and later submits with that error and stops committing', async () => {
    const disk = new FakeDisk();
    disk.failures.push(new Error('EIO'));
    const settled = await Promise.allSettled([disk.submit('a'), disk.submit('b', 200), disk.submit('c')]);
    for (const result of settled)
      expect(result).toMatchObject({ status: 'rejected', reason: expect.any(StorageFailedError) });
    await expect(disk.submit('d')).rejects.toThrow('EIO');
    await nextTurn();
    expect(disk.attempts).toBe(1);
    expect(disk.committed).toEqual([]);
    await disk.commits.close();
  });

  it('commits pending submits on close, and rejects later ones', async () => {
    const disk = new FakeDisk();
    const submits = [disk.submit('a'), disk.submit('b', 200)];
    await disk.commits.close();
    await Promise.all(submits);
    expect(disk.committed).toEqual(['a', 'b']);
    await expect(disk.submit('c')).rejects.toBeInstanceOf(StorageFailedError);
  });

  it('rejects pending submits on close if the disk is full', async () => {
    const disk = new FakeDisk();
    disk.failures.push(new OutOfSpace());
    disk.free = false;
    const settled = Promise.allSettled([disk.submit('a'), disk.submit('b')]);
    await vi.waitFor(() => expect(disk.stalls).toEqual([true]));
    await disk.commits.close();
    expect((await settled).map((result) => result.status)).toEqual(['rejected', 'rejected']);
    expect(disk.committed).toEqual([]);
  });
});
