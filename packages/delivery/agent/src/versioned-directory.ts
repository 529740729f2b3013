import { basename, join, resolve } from 'node:path';
import { CliError } from '@skerry/processes';
import { chooseLayout } from './choose-layout.ts';
import { contentOrNull, lstatOrNull, namesIn, removeTree, systemDisk, type Disk } from './disk.ts';
import { digestOf, type FileSet, type LayoutName } from './file-set.ts';
import type { Layout } from './layout.ts';
import { ModificationTimes } from './modification-times.ts';
import { Permissions, type PermissionOptions } from './permissions.ts';
import { filesOf, intactPlaintext, newSalt, recordSecrets, storedValuesOf, type Content } from './recorded-secrets.ts';
import { SpareCopy } from './spare-copy.ts';
import { StateDirectory } from './state-directory.ts';
import { RecordFile, type StoredRecord } from './stored-record.ts';
import { VersionTree, type TreeContext } from './version-tree.ts';

export interface DirectoryOptions extends PermissionOptions {
  /** By default, the layout follows from what the path holds. */
  readonly layout?: LayoutName | undefined;
  readonly disk?: Disk | undefined;
  /** The encryption formats that the agent decrypts. */
  readonly decrypts: readonly string[];
  /** Called if an old version cannot be removed, which never holds up a new one. */
  readonly onCleanupError: (error: Error) => void;
}

/** The metadata that the record keeps about the stored values, in addition to their files. */
export type Origin = Pick<StoredRecord, 'prefix' | 'layers' | 'home' | 'memory'>;
type Provenance = Origin & Pick<StoredRecord, 'secrets'>;

/**
 * Manages the version directories behind `--dir`. Each method compares the disk with the desired state, and performs
 * only the missing steps. Repeating a call therefore completes it after a failure or a crash, and repairs damage.
 *
 * Nothing refers to a version until it is complete and synced. A stored version is recorded before the link switches to
 * it, so a link to any other version than the recorded one means a candidate or an unfinished switch.
 */
export class VersionedDirectory {
  /** The absolute path of `--dir`. */
  readonly path: string;
  readonly layout: Layout;
  readonly state: StateDirectory;
  readonly #context: TreeContext;
  readonly #options: DirectoryOptions;
  readonly #records: RecordFile;
  readonly #spare: SpareCopy;
  readonly #times: ModificationTimes;
  /** The versions that are still needed, by name. */
  readonly #trees = new Map<string, VersionTree>();
  /** The version that the link should select. */
  #active: VersionTree | null = null;
  /** The last version that was written and not yet switched to. */
  #staged: VersionTree | null = null;
  /**
   * The version before the active one. The link layout keeps it for a reader that resolved the link just before the
   * switch. An agent that decrypts does not keep it, because replaced secrets must not stay on the disk.
   */
  #previous: VersionTree | null = null;
  /** The salt in the digests of versions with secrets. */
  #salt = newSalt();
  #keepsPrevious = true;

  private constructor(path: string, options: DirectoryOptions) {
    const { disk = systemDisk } = options;
    this.path = resolve(path);
    this.#options = options;
    this.#context = { disk, permissions: new Permissions(disk, options) };
    this.layout = chooseLayout(this.path, options.layout, this.#context);
    this.state = new StateDirectory(this.layout, this.#context);
    this.#records = new RecordFile(this.state.path, disk);
    this.#spare = new SpareCopy(this.state.path, disk);
    this.#times = new ModificationTimes(disk);
  }

  /** Locks the directory against other agents. Throws if the path holds anything that an agent must not replace. */
  static async open(path: string, options: DirectoryOptions): Promise<VersionedDirectory> {
    let directory: VersionedDirectory | undefined;
    try {
      directory = new VersionedDirectory(path, options);
      await directory.state.ensure();
    } catch (error) {
      directory?.close();
      throw error instanceof CliError ? error : new CliError(`cannot use --dir ${path}: ${(error as Error).message}`);
    }
    directory.#records.load();
    directory.#times.latest = directory.record?.mtime ?? 0;
    directory.#salt = directory.record?.secrets?.salt ?? directory.#salt;
    directory.#keepsPrevious = options.decrypts.length === 0 && directory.record?.secrets === undefined;
    directory.#active = directory.#linked;
    return directory;
  }

  close(): void {
    for (const tree of this.#trees.values()) tree.close();
    this.state.close();
  }

  get record(): StoredRecord | null {
    return this.#records.record;
  }

  get recordSavedMs(): number | null {
    return this.#records.savedMs;
  }

  /** The name of the version that the link selects now. */
  get current(): string | null {
    return this.layout.linked();
  }

  /** Reads the stored values of the recorded version. Throws if it is damaged. */
  async readStored(): Promise<FileSet | undefined> {
    const { paths = [], secrets } = this.record ?? {};
    const files = await this.#stored?.read(paths, secrets?.salt);
    return files && storedValuesOf(files, secrets);
  }

  /** Reads the decrypted files of the recorded version that are intact, by their stored names. */
  readPlaintext(): FileSet {
    const [stored, secrets] = [this.#stored, this.record?.secrets];
    if (stored === null || secrets === undefined) return new Map();
    return intactPlaintext(secrets, (path) => stored.files?.get(path) ?? contentOrNull(stored.pathOf(path)));
  }

  /** The stored values of the recorded version, or null if the spare copy lacks them. */
  readSpare(): FileSet | null {
    const stored = this.#stored;
    return stored && this.#spare.read(this.record?.secrets?.valuesDigest ?? stored.digest);
  }

  /** Returns the path of an intact directory with these files, which must have passed `fileSetProblem`. */
  async stage(content: Content): Promise<string> {
    return (await this.#obtain(content)).root;
  }

  /** A version has been written, and not yet switched to. */
  get hasStaged(): boolean {
    return this.#staged !== null;
  }

  /** Removes the staged version, unless it is in use. */
  async unstage(): Promise<void> {
    this.#staged = null;
    await this.#removeUnused();
  }

  /** Records stored values without switching to them. If another version is in use, it also prepares a later switch. */
  async save(content: Content, origin: Origin): Promise<void> {
    const tree = await this.#obtain(content);
    const active = this.#active;
    if (active !== null && tree !== active && tree !== this.#stored) await this.#prepareReturn(tree, active);
    await this.#record(tree, this.#withSecrets(origin, content));
    await this.#removeUnused();
    await this.#spare.update(content.values);
  }

  /** Records stored values and switches to them. */
  async installStored(content: Content, origin: Origin): Promise<void> {
    const next = await this.#obtain(content);
    const isRecorded = next === this.#stored && this.#records.damage() === null;
    if (!isRecorded && next !== this.#linked) await this.layout.prepare(next, this.#linked?.files ?? null);
    const needsReload = await this.#prepareReaders(next);
    await this.#record(next, this.#withSecrets(origin, content)).catch((error: unknown) => {
      // If this version is already recorded, only its `memory` or its ciphertext is new. A failure to save those on a
      // full disk must not block the return from a candidate. The follower saves them again later.
      if (!isRecorded) throw error;
    });
    if (needsReload) await this.state.markReloadPending();
    await this.#switchTo(next);
    await this.#spare.update(content.values);
  }

  /** Whether the recorded version has these files. */
  isRecorded(content: Content): boolean {
    return this.#stored?.digest === this.#digestOf(content);
  }

  /**
   * Switches to a candidate, after preparing everything that the return from it needs. Stored values that have yet to
   * start are installed in the same way, but with `isStored`, the next agent keeps them if it has nothing to return to.
   */
  async installCandidate(content: Content, { isStored = false }: { readonly isStored?: boolean } = {}): Promise<void> {
    const next = await this.#obtain(content);
    const needsReload = await this.#prepareReaders(next);
    if (next !== this.#linked) await this.layout.prepare(next, this.#linked?.files ?? null);
    if (this.#stored?.files != null) await this.#secureReturn(next, next !== this.#linked);
    else if (!isStored) await this.state.setLacksReturn(true);
    if (needsReload) await this.state.markReloadPending();
    await this.#switchTo(next);
    if (isStored) await this.state.setLacksReturn(false);
  }

  /**
   * Switches to the recorded version if another one is in use. The switch needs no free disk space. It is the last
   * resort when stored values cannot be installed, so it accepts a version with edited files, but not one with missing
   * files. Returns null if there is nothing to do.
   */
  async returnToRecorded(): Promise<'intact' | 'unverified' | null> {
    const [stored, linked] = [this.#stored, this.#linked];
    if (stored === null || stored === linked) return null;
    const found = await stored.readAsFound(this.record?.paths ?? []);
    const isIntact = stored.files !== null && digestOf(found, this.record?.secrets?.salt) === stored.digest;
    if (!isIntact && linked === null) return null;
    this.state.ensureLock();
    const shown = new VersionTree(stored.name, stored.root, this.#context);
    shown.expect(found);
    if (await this.#prepareReaders(shown)) await this.state.markReloadPending().catch(() => {});
    await this.#switchTo(isIntact ? stored : shown);
    return isIntact ? 'intact' : 'unverified';
  }

  /** Removes the link and its version, unless that is the recorded one. */
  async withdraw(): Promise<void> {
    const linked = this.#linked;
    if (linked === null || linked !== this.#stored) {
      await this.layout.clear();
      this.#active = this.#staged = null;
    }
    this.#previous = null;
    await this.#removeUnused();
    await this.state.setLacksReturn(false);
  }

  /** Describes the first difference between the disk and the active version, or returns null. */
  async damage(): Promise<string | null> {
    const active = this.#active;
    if (active?.files == null) return null;
    const { linkPath } = this.layout;
    const stateDamage = this.state.damage() ?? this.#records.damage();
    if (stateDamage !== null) return stateDamage;
    if (this.current !== active.name)
      return `${linkPath} ${lstatOrNull(linkPath) === null ? 'is missing' : 'was replaced'}`;
    const damage = await active.routineDamage();
    if (damage === null) return this.layout.exposureDamage(active.files);
    return `${damage.path === '' ? active.root : join(this.path, damage.path)} ${damage.kind}`;
  }

  /** Repairs the stored version to return to, without touching the active one. Returns the damage that it found, or null. */
  async maintainReturn(): Promise<string | null> {
    this.state.ensureLock();
    const [active, stored] = [this.#active, this.#stored];
    if (active === null || stored?.files == null || stored === active) return null;
    const damage = await stored.routineDamage();
    if (damage === null) {
      this.state.prepareMark();
      await this.layout.prepare(stored, active.files);
      return null;
    }
    await this.#secureReturn(active, true);
    await this.#removeUnused();
    return `${stored.pathOf(damage.path)} ${damage.kind}`;
  }

  get #linked(): VersionTree | null {
    return this.#treeOf(this.current);
  }

  get #stored(): VersionTree | null {
    return this.#treeOf(this.record?.version ?? null);
  }

  #treeOf(name: string | null): VersionTree | null {
    if (name === null) return null;
    const tree = this.#trees.get(name) ?? new VersionTree(name, '', this.#context);
    tree.root = this.layout.locate(name);
    this.#trees.set(name, tree);
    return tree;
  }

  #digestOf(content: Content): string {
    return digestOf(filesOf(content), content.decrypted === undefined ? '' : this.#salt);
  }

  /** Returns an intact version with these files, and writes one if there is none. */
  async #obtain(content: Content): Promise<VersionTree> {
    await this.state.ensure();
    const files = filesOf(content);
    const digest = this.#digestOf(content);
    const known = [...new Set([this.#linked, this.#stored, this.#active, this.#staged])].filter(
      (tree) => tree !== null,
    );
    const equal = known.filter((tree) => tree.digest === digest);
    for (const tree of equal) {
      tree.expect(files);
      if ((await tree.damage()) === null) return tree;
    }
    // Removing first frees the space of a version that failed its check, or that a crash left unfinished.
    if (this.#staged?.digest !== digest) this.#staged = null;
    await this.#removeUnused();
    this.#staged = await this.#write({ files, digest }, known, equal[0] ?? null);
    return this.#staged;
  }

  async #write(
    { files, digest }: { readonly files: FileSet; readonly digest: string },
    sources: readonly VersionTree[],
    predecessor: VersionTree | null,
  ): Promise<VersionTree> {
    const name = this.layout.nameFor(digest);
    const tree = new VersionTree(name, this.layout.locate(name), this.#context);
    try {
      await tree.write(files, sources, predecessor);
    } catch (error) {
      await this.#removeUnused();
      // The message omits the directory's name, which differs in each retry and would make the same problem look new.
      throw new Error(`cannot write a version: ${(error as Error).message.replaceAll(name, 'NEW')}`, { cause: error });
    }
    this.#trees.set(name, tree);
    return tree;
  }

  /**
   * Makes sure that an intact stored version is ready for the return from `candidate`. A rewritten version shares hard
   * links only with the candidate. The files that the candidate changes are written as copies, so that their original
   * inodes are really deleted: a watcher of a single file waits for that event.
   */
  async #secureReturn(candidate: VersionTree, mustRewrite: boolean): Promise<void> {
    const [stored, record] = [this.#stored, this.record];
    if (stored?.files == null || record === null) throw new Error('there is no intact stored version to return to');
    if (stored === candidate) return this.#record(stored, record);
    const isUsable = !mustRewrite && (await stored.damage()) === null;
    const tree = isUsable
      ? stored
      : await this.#write({ files: stored.files, digest: stored.digest }, [candidate], stored);
    await this.#prepareReturn(tree, candidate);
    await this.#record(tree, record);
  }

  async #prepareReturn(tree: VersionTree, from: VersionTree): Promise<void> {
    this.state.prepareMark();
    await this.layout.prepare(tree, from.files);
    await this.#times.assign(tree, { root: from.root, tree: from });
  }

  #withSecrets(origin: Origin, content: Content): Provenance {
    return { ...origin, secrets: recordSecrets(content, this.#options.decrypts, this.#salt) };
  }

  async #record({ name, files }: VersionTree, { prefix, layers, home, memory, secrets }: Provenance): Promise<void> {
    const paths = [...(files?.keys() ?? [])];
    const record = { version: name, prefix, layers, home, memory, paths, mtime: this.#times.latest, secrets };
    await this.#records.save(record).catch((error: Error) => {
      throw new Error(`cannot record a version: ${error.message}`, { cause: error });
    });
    await this.state.setLacksReturn(false);
  }

  /** Sets the modification times for a switch to `next`. Returns whether the switch changes anything that a reader sees. */
  async #prepareReaders(next: VersionTree): Promise<boolean> {
    const linked = this.#linked;
    return (await this.#times.assign(next, { root: this.path, tree: linked })) || linked?.digest !== next.digest;
  }

  async #switchTo(next: VersionTree): Promise<void> {
    const before = this.#linked;
    if (before?.name !== next.name) {
      await this.layout.switchTo(next);
      if (this.layout.name === 'link' && this.#keepsPrevious) this.#previous = before;
    }
    this.#active = this.#treeOf(next.name);
    this.#staged = null;
    await this.layout.expose(next).catch(async () => {
      // On a full disk, a new entry in `--dir` may need the space of the old version.
      await this.#removeUnused();
      await this.layout.expose(next);
    });
    await this.#removeUnused();
  }

  async #removeUnused(): Promise<void> {
    const trees = [this.#linked, this.#stored, this.#active, this.#staged, this.#previous];
    const used = new Set(trees.map((tree) => tree?.name));
    for (const [name, tree] of this.#trees) {
      if (used.has(name)) continue;
      tree.close();
      this.#trees.delete(name);
    }
    const inState = ['versions', 'links'].flatMap((kind) =>
      namesIn(join(this.state.path, kind)).map((name) => join(this.state.path, kind, name)),
    );
    for (const path of [...inState, ...this.layout.published()])
      if (!used.has(basename(path))) await removeTree(this.#context.disk, path).catch(this.#options.onCleanupError);
  }
}
