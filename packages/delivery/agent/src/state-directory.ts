import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { lockFileName, lockFolder, requireUnlocked, DirectoryInUseError } from '@skerry/directory-lock';
import { CliError } from '@skerry/processes';
import { contentOrNull, lstatOrNull, statOrNull, unlessDiskFull } from './disk.ts';
import type { Layout } from './layout.ts';
import type { TreeContext } from './version-tree.ts';

const pendingName = 'reload-pending';
const doneName = 'reload-done';
const noReturnName = 'no-return';

/**
 * The agent's own directory:
 *
 *     LOCK              keeps other agents out
 *     versions/NAME     a version; NAME ends with the digest of its files and a random suffix
 *     links/NAME        the links that a switch to that version needs
 *     stored.json.gz    the record of the last good stored version
 *     spare-copy        the stored values once more, to restore the files after a restart
 *     reload-pending    exists from before a switch until its reload has succeeded, and is then renamed to reload-done
 *     no-return         exists while the link may select a candidate, and there is no stored version to return to
 */
export class StateDirectory {
  readonly path: string;
  #isReloadPending = false;
  readonly #layout: Layout;
  readonly #context: TreeContext;
  /** Null while a full disk keeps the agent from writing the lock. */
  #lock: { readonly content: Buffer | null; readonly release: () => void } | null = null;

  constructor(layout: Layout, context: TreeContext) {
    this.path = layout.statePath;
    this.#layout = layout;
    this.#context = context;
  }

  get isReloadPending(): boolean {
    return this.#isReloadPending;
  }

  /** Creates and locks the directory, as far as necessary. Throws if another agent has locked it. */
  async ensure(): Promise<void> {
    const { disk, permissions } = this.#context;
    const parent = dirname(this.path);
    const isNew = lstatOrNull(this.path) === null;
    if (statOrNull(parent)?.isDirectory() !== true) {
      mkdirSync(dirname(this.#layout.path), { recursive: true });
      if (parent === this.#layout.path) permissions.ensureDirectory(parent);
    }
    // Another agent may be using the directory, so its mode is corrected before locking only if it is unusable.
    const stats = lstatOrNull(this.path);
    if (stats?.isDirectory() !== true || (stats.mode & 0o700) !== 0o700) permissions.ensureDirectory(this.path);
    this.ensureLock();
    if (parent === this.#layout.path) permissions.widenParentOf(this.path);
    for (const path of [this.path, join(this.path, 'versions')]) permissions.ensureDirectory(path);
    if (isNew && this.#isReloadPending) this.prepareMark();
    if (isNew) await disk.sync(parent);
    this.#isReloadPending ||= this.#has(pendingName);
  }

  /**
   * Takes the lock. If the disk is too full to write it, and no other agent holds it, the agent continues without it:
   * an agent that restarts on a full disk must still be able to switch away from a candidate.
   */
  ensureLock(): void {
    if (this.#holdsLock()) return;
    this.close();
    try {
      const isLocked = unlessDiskFull(() => {
        const release = lockFolder(this.path);
        this.#lock = { content: contentOrNull(join(this.path, lockFileName)), release };
      });
      if (!isLocked) requireUnlocked(this.path);
    } catch (error) {
      if (!(error instanceof DirectoryInUseError)) throw error;
      throw new CliError(`another agent manages ${this.#layout.path}: ${error.message}`);
    }
  }

  close(): void {
    this.#lock?.release();
    this.#lock = null;
  }

  damage(): string | null {
    for (const path of [this.#layout.path, this.path, join(this.path, 'versions')]) {
      const stats = lstatOrNull(path);
      if (stats === null) return `${path} is missing`;
      if (path !== this.#layout.path && !this.#context.permissions.fitsDirectory(stats))
        return `${path} has other permissions`;
    }
    return this.#lock === null || this.#holdsLock() ? null : `the lock in ${this.path} was removed`;
  }

  /** Creates the file that `markReloadPending` renames, so that marking needs no free space. */
  prepareMark(): void {
    if (!this.#has(pendingName) && !this.#has(doneName))
      this.#context.disk.create(join(this.path, this.#isReloadPending ? pendingName : doneName), '', 0o600);
  }

  /** This process remembers the reload even if the mark cannot be written. */
  async markReloadPending(): Promise<void> {
    const { disk } = this.#context;
    this.#isReloadPending = true;
    this.prepareMark();
    if (!this.#has(pendingName)) disk.rename(join(this.path, doneName), join(this.path, pendingName));
    await disk.sync(this.path);
  }

  markReloaded(): void {
    if (this.#has(pendingName)) this.#context.disk.rename(join(this.path, pendingName), join(this.path, doneName));
    this.#isReloadPending = false;
  }

  get lacksReturn(): boolean {
    return this.#has(noReturnName);
  }

  async setLacksReturn(lacksReturn: boolean): Promise<void> {
    if (lacksReturn === this.lacksReturn) return;
    const { disk } = this.#context;
    if (lacksReturn) disk.create(join(this.path, noReturnName), '', 0o600);
    else disk.unlink(join(this.path, noReturnName));
    await disk.sync(this.path);
  }

  #has(name: string): boolean {
    return lstatOrNull(join(this.path, name)) !== null;
  }

  #holdsLock(): boolean {
    const own = this.#lock?.content ?? null;
    return own !== null && contentOrNull(join(this.path, lockFileName))?.equals(own) === true;
  }
}
