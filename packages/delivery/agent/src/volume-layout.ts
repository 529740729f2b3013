import { basename, join } from 'node:path';
import {
  fingerprintOf,
  forEachInSlices,
  isUnchanged,
  lstatOrNull,
  namesIn,
  statOrNull,
  targetOrNull,
  unlessDiskFull,
  type Disk,
  type Fingerprint,
} from './disk.ts';
import { topLevelNamesOf, type FileSet } from './file-set.ts';
import { SpareLinks, uniqueName, type Layout } from './layout.ts';
import type { TreeContext, VersionTree } from './version-tree.ts';

const stateName = '..skerry';
const dataName = '..data';
const draftName = '..data_tmp';
const versionName = /^\.\.\d{4}(_\d\d){5}\.[\da-f]{32}-[\da-f]{8}$/;

/**
 * The layout of a Kubernetes ConfigMap volume, which changes in the same steps, because file watchers are written for them:
 *
 *     app.yaml -> ..data/app.yaml      a link for each top-level name
 *     ..data -> ..TIMESTAMP.NAME       replaced by renaming ..data_tmp
 *     ..TIMESTAMP.NAME                 the version in use; the previous one is removed after the switch
 *     ..skerry                         the state directory
 *
 * A version is written and checked in the state directory, and enters `--dir` complete, as the first step of its switch.
 */
export class VolumeLayout implements Layout {
  readonly name = 'volume';
  readonly path: string;
  readonly statePath: string;
  readonly linkPath: string;
  readonly #disk: Disk;
  readonly #spares: SpareLinks;
  /** The fingerprint of `--dir` when its links last matched `files`. Any change of a link changes the fingerprint. */
  #verified: { readonly files: FileSet; readonly fingerprint: Fingerprint | null } | null = null;

  constructor(path: string, context: TreeContext) {
    this.path = path;
    this.statePath = join(path, stateName);
    this.linkPath = join(path, dataName);
    this.#disk = context.disk;
    this.#spares = new SpareLinks(this.statePath, context);
  }

  /** Whether an agent has used this directory, even if a part of its entries has been deleted since. */
  isInUse(): boolean {
    const names = namesIn(this.path);
    if (names.some((name) => name === stateName || versionName.test(name)) || this.linked() !== null) return true;
    return !names.includes(dataName) && names.some((name) => this.#isExposed(name));
  }

  nameFor(digest: string): string {
    return uniqueName(`..${new Date().toISOString().slice(0, 19).replace(/\D/g, '_')}.${digest}`);
  }

  locate(name: string): string {
    const published = join(this.path, name);
    return lstatOrNull(published) === null ? join(this.path, stagedTarget(name)) : published;
  }

  linked(): string | null {
    const target = targetOrNull(this.linkPath) ?? '';
    const name = basename(target);
    return versionName.test(name) && join(this.path, target) === this.locate(name) ? name : null;
  }

  async prepare(next: VersionTree, shown: FileSet | null): Promise<void> {
    this.#dataLink(next);
    this.#directLink(next);
    const staying = topLevelNamesOf(shown ?? new Map());
    await forEachInSlices(topLevelNamesOf(next.files ?? new Map()), (name) => {
      if (!staying.has(name)) this.#topLevelLink(next, name);
    });
  }

  /** A full disk may have no room for another entry in `--dir`. The switch then omits the steps that need one. */
  async switchTo(next: VersionTree): Promise<void> {
    const [published, draft] = [join(this.path, next.name), join(this.path, draftName)];
    if (next.root === published || unlessDiskFull(() => this.#disk.rename(next.root, published))) {
      next.root = published;
      const link = this.#dataLink(next);
      await this.#disk.sync(this.path);
      const hasDraft = unlessDiskFull(() => this.#spares.place(link, draft));
      this.#spares.place(hasDraft ? draft : link, this.linkPath);
    } else this.#spares.place(this.#directLink(next), this.linkPath);
    await this.#disk.sync(this.path);
  }

  async clear(): Promise<void> {
    if (this.linked() !== null) this.#disk.unlink(this.linkPath);
    await forEachInSlices((await this.#compare(new Map())).stale, (name) => this.#disk.unlink(join(this.path, name)));
    await this.#disk.sync(this.path);
  }

  async expose(tree: VersionTree): Promise<void> {
    const { missing, stale } = await this.#compare(tree.files ?? new Map());
    try {
      await forEachInSlices(missing, (name) =>
        this.#spares.place(this.#topLevelLink(tree, name), join(this.path, name)),
      );
    } finally {
      await forEachInSlices(stale, (name) => this.#disk.unlink(join(this.path, name)));
    }
    if (missing.length + stale.length > 0) await this.#disk.sync(this.path);
  }

  async exposureDamage(files: FileSet): Promise<string | null> {
    const stats = statOrNull(this.path);
    if (stats === null) return `${this.path} is missing`;
    if (this.#verified?.files === files && isUnchanged(this.#verified.fingerprint, stats)) return null;
    const fingerprint = fingerprintOf(stats);
    const [name] = (await this.#compare(files)).missing;
    if (name === undefined) {
      this.#verified = { files, fingerprint };
      return null;
    }
    const path = join(this.path, name);
    return `${path} ${lstatOrNull(path) === null ? 'is missing' : 'was replaced'}`;
  }

  published(): string[] {
    const names = namesIn(this.path).filter((name) => name === draftName || versionName.test(name));
    return names.map((name) => join(this.path, name));
  }

  async #compare(files: FileSet): Promise<{ readonly missing: string[]; readonly stale: string[] }> {
    const wanted = topLevelNamesOf(files);
    const missing: string[] = [];
    await forEachInSlices(wanted, (name) => {
      if (!this.#isExposed(name)) missing.push(name);
    });
    return { missing, stale: namesIn(this.path).filter((name) => !wanted.has(name) && this.#isExposed(name)) };
  }

  #isExposed(name: string): boolean {
    return targetOrNull(`${this.path}/${name}`) === `${dataName}/${name}`;
  }

  #dataLink(tree: VersionTree): string {
    return this.#spares.ensure(this.#spares.of(tree, dataName, tree.name));
  }

  /** Selects a version that is still in the state directory. */
  #directLink(tree: VersionTree): string {
    return this.#spares.ensure(this.#spares.of(tree, '..direct', stagedTarget(tree.name)));
  }

  #topLevelLink(tree: VersionTree, name: string): string {
    return this.#spares.ensure(this.#spares.of(tree, name, `${dataName}/${name}`));
  }
}

function stagedTarget(name: string): string {
  return join(stateName, 'versions', name);
}
