import { readFileSync, statSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Poll } from '@skerry/base';
import { StorageLostError } from '@skerry/replica';
import { lockFileName } from '@skerry/directory-lock';
import { dataFileName, environmentStats, lmdbLockFileName } from './environment.ts';
import { fileIdOf, lossOf, overwritten, replaced } from './file-identity.ts';
import { identityFileName } from './identity.ts';
import type { FolderDisk } from './journal/disk.ts';
import type { OpenFolder } from './open-folder.ts';
import { pollClock } from './poll-clock.ts';

export interface FolderWatchOptions extends Pick<OpenFolder, 'folder' | 'environment'> {
  readonly journal: FolderDisk;
  readonly pollMs: number;
  readonly onLost: (error: StorageLostError) => void;
}

/** Writes wait once the last successful check began this long ago, as after a pause or while a mount hangs. */
const trustedMsMax = 10_000;

/**
 * Checks that the directory's path still leads to the files that the storage has open (I28). Writes to an open file succeed
 * after it was deleted, replaced or hidden by a mount, but the next start would not find them.
 */
export class FolderWatch {
  readonly #options: FolderWatchOptions;
  /** The files that LMDB has open, by path. */
  readonly #fileIds: ReadonlyMap<string, string>;
  readonly #identity: string;
  readonly #lock: string;
  readonly #poll: Poll;
  /** Runs while writes wait for a check, and keeps the process alive for them. */
  #retryTimer: NodeJS.Timeout | undefined;
  #lastTransaction: number;
  #checkedMs = performance.now();
  #isChecking = false;
  #lost: StorageLostError | null = null;
  #isClosed = false;
  #waiting: (() => void)[] = [];

  constructor(options: FolderWatchOptions) {
    this.#options = options;
    const { folder, environment, pollMs } = options;
    const paths = [dataFileName, lmdbLockFileName].map((name) => join(folder, name));
    this.#fileIds = new Map(paths.map((path) => [path, fileIdOf(statSync(path, { bigint: true }))]));
    this.#identity = readFileSync(join(folder, identityFileName), 'utf8');
    this.#lock = readFileSync(join(folder, lockFileName), 'utf8');
    this.#lastTransaction = environmentStats(environment).lastTransaction;
    this.#poll = new Poll(pollClock, pollMs, () => void this.#check());
  }

  onWrite(): void {
    this.#poll.wake();
  }

  /** True if a write may be acknowledged now. */
  get isConfirmed(): boolean {
    return this.#lost === null && performance.now() - this.#checkedMs < trustedMsMax;
  }

  /** Resolves once {@link isConfirmed} holds, and rejects if the directory is lost. */
  async confirm(): Promise<void> {
    while (!this.isConfirmed) {
      if (this.#lost !== null) throw this.#lost;
      if (this.#isClosed) throw new Error('the storage was closed before its directory could be checked');
      this.#retryTimer ??= setInterval(() => void this.#check(), this.#options.pollMs);
      void this.#check();
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#poll.stop();
    this.#wake();
  }

  async #check(): Promise<void> {
    // A hung disk may never respond, so allow only one check at a time.
    if (this.#isChecking || this.#lost !== null) return;
    this.#isChecking = true;
    const startMs = performance.now();
    try {
      await this.#verify();
      this.#checkedMs = startMs;
    } catch (error) {
      this.#lost = lossOf(error);
      if (this.#lost === null) return;
      if (!this.#isClosed) this.#options.onLost(this.#lost);
    } finally {
      this.#isChecking = false;
    }
    this.#wake();
  }

  #wake(): void {
    clearInterval(this.#retryTimer);
    this.#retryTimer = undefined;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  async #verify(): Promise<void> {
    const { folder, environment, journal } = this.#options;
    for (const [path, id] of this.#fileIds)
      if (fileIdOf(await stat(path, { bigint: true })) !== id) throw replaced(path);
    await journal.verify();
    const identityPath = join(folder, identityFileName);
    if ((await readFile(identityPath, 'utf8')) !== this.#identity) throw overwritten(identityPath);
    // A deleted lock file does no harm, because LMDB's lock still keeps other nodes out.
    const lock = await readFile(join(folder, lockFileName), 'utf8').catch(() => this.#lock);
    if (lock !== this.#lock) throw new StorageLostError(`another process has replaced ${join(folder, lockFileName)}`);
    if (this.#isClosed) return;
    const { lastTransaction } = environmentStats(environment);
    if (lastTransaction < this.#lastTransaction) throw overwritten(join(folder, dataFileName));
    this.#lastTransaction = lastTransaction;
  }
}
