import { basename, dirname, join } from 'node:path';
import { targetOrNull, type Disk } from './disk.ts';
import { SpareLinks, uniqueName, type Layout } from './layout.ts';
import type { TreeContext, VersionTree } from './version-tree.ts';

/**
 * The layout in which `--dir` is the link. For `/srv/shop`:
 *
 *     /srv/shop -> .shop.skerry/versions/NAME
 *     /srv/.shop.skerry                          the state directory
 */
export class LinkLayout implements Layout {
  readonly name = 'link';
  readonly path: string;
  readonly statePath: string;
  readonly linkPath: string;
  readonly #disk: Disk;
  readonly #spares: SpareLinks;

  constructor(path: string, context: TreeContext) {
    this.path = path;
    this.linkPath = path;
    this.statePath = join(dirname(path), `.${basename(path)}.skerry`);
    this.#disk = context.disk;
    this.#spares = new SpareLinks(this.statePath, context);
  }

  nameFor(digest: string): string {
    return uniqueName(digest);
  }

  locate(name: string): string {
    return join(this.statePath, 'versions', name);
  }

  linked(): string | null {
    const target = targetOrNull(this.path);
    return target !== null && target === this.#targetOf(basename(target)) ? basename(target) : null;
  }

  async prepare(next: VersionTree): Promise<void> {
    this.#spare(next);
  }

  async switchTo(next: VersionTree): Promise<void> {
    this.#spares.place(this.#spare(next), this.path);
    await this.#disk.sync(dirname(this.path));
  }

  async clear(): Promise<void> {
    if (this.linked() !== null) this.#disk.unlink(this.path);
    await this.#disk.sync(dirname(this.path));
  }

  /** Does nothing, because `--dir` is itself the link and so shows all files of the version. */
  async expose(): Promise<void> {}

  async exposureDamage(): Promise<null> {
    return null;
  }

  published(): string[] {
    return [];
  }

  #spare(next: VersionTree): string {
    return this.#spares.ensure(this.#spares.of(next, 'link', this.#targetOf(next.name)));
  }

  /** The link is relative, so containers can mount its volume at different paths. */
  #targetOf(name: string): string {
    return join(basename(this.statePath), 'versions', name);
  }
}
