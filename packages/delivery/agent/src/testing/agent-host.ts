import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { PrefixVersion } from '@skerry/config';
import { decryptedName } from '@skerry/delivery-records';
import { onTestFinished } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { CommandOutput } from '../command-output.ts';
import { contentOrNull, statOrNull } from '../disk.ts';
import type { LayoutName } from '../file-set.ts';
import { Installer, type Inheritance, type InstallerOptions } from '../installer.ts';
import { VersionedDirectory, type DirectoryOptions } from '../versioned-directory.ts';

export type Texts = Readonly<Record<string, string>>;
export type HostOptions = Partial<InstallerOptions & DirectoryOptions>;

export const layouts = ['volume', 'link'] as const;
export const candidate = { rollout: 'r1' } as const;

/** Two releases differ in two files, have one file in common, and each has one of its own. */
export function release(name: string): Texts {
  return { main: name, 'sub/extra': name, common: 'same', [`only-${name}`]: name };
}

export const A: Texts = release('A');
export const B: Texts = release('B');
export const C: Texts = release('C');

/** A host that lasts until the end of the test. */
export function hostOf(layout: LayoutName, defaults: HostOptions = {}, root = createTestDirectory('agent')): AgentHost {
  const host = new AgentHost(root, layout, defaults);
  onTestFinished(() => {
    host.stop();
    removeTestDirectory(root);
  });
  return host;
}

export function versionOf(texts: Texts, fields: Partial<PrefixVersion> = {}): PrefixVersion {
  const values = new Map(Object.entries(texts).map(([path, text]) => [path, Buffer.from(text)]));
  return { values, digest: '', keyVersion: null, rollout: null, memory: '', ...fields };
}

/** The version that a follower would activate first. Null if there is none, or if it would have to decrypt a file. */
function initialVersionOf(
  { initial, initialPlaintext }: Inheritance,
  decrypts: readonly string[],
): PrefixVersion | null {
  if (initial === undefined) return null;
  const files = new Map<string, Uint8Array>();
  for (const [name, value] of initial) {
    const path = decryptedName(name, decrypts);
    const content = path === name ? value : initialPlaintext?.get(name);
    if (content === undefined) return null;
    files.set(path, content);
  }
  return versionOf({}, { values: initial, decrypted: initialPlaintext?.size ? files : undefined });
}

/** The files that a reader finds below a directory, without the hidden entries of the volume layout. */
export function textsIn(directory: string, below = ''): Texts {
  const entries = readdirSync(join(directory, below)).flatMap((name): [string, string][] => {
    const path = join(below, name);
    const stats = below === '' && name.startsWith('..') ? null : statOrNull(join(directory, path));
    if (stats?.isDirectory() === true) return Object.entries(textsIn(directory, path));
    return stats?.isFile() === true ? [[path, readFileSync(join(directory, path), 'utf8')]] : [];
  });
  return Object.fromEntries(entries);
}

/** Runs the steps of successive agents on one real directory, in the order of `followPrefix`, with an application that records its reloads. */
export class AgentHost {
  readonly root: string;
  readonly layout: LayoutName;
  readonly dir: string;
  readonly statePath: string;
  /** The link that switches. */
  readonly linkPath: string;
  /** The files that the application read at each reload. */
  readonly loaded: Texts[] = [];
  readonly log: string[] = [];
  readonly #defaults: HostOptions;
  #running: { readonly directory: VersionedDirectory; readonly installer: Installer } | null = null;

  constructor(root: string, layout: LayoutName, defaults: HostOptions = {}) {
    this.root = root;
    this.layout = layout;
    this.dir = join(root, 'shop');
    this.statePath = layout === 'link' ? join(root, '.shop.skerry') : join(this.dir, '..skerry');
    this.linkPath = layout === 'link' ? this.dir : join(this.dir, '..data');
    this.#defaults = { layout, ...defaults };
  }

  get installer(): Installer {
    if (this.#running === null) throw new Error('no agent is running');
    return this.#running.installer;
  }

  /** Stops the previous agent without any cleanup, starts another, and activates the version on disk. */
  async start(overrides: HostOptions = {}): ReturnType<Installer['start']> {
    this.stop();
    const log = (message: string): void => void this.log.push(message);
    const options: InstallerOptions & DirectoryOptions = {
      prefix: 'shop/',
      layers: [],
      home: null,
      cluster: null,
      fileMode: 0o600,
      executable: [],
      decrypts: [],
      output: new CommandOutput(null),
      check: undefined,
      env: { PATH: process.env['PATH'] },
      timeoutMs: 30_000,
      reloader: {
        prepare: async () => {},
        awaitEarlier: async () => false,
        run: async (path) => void this.loaded.push(textsIn(path)),
      },
      log: (_, message) => log(message),
      onRepair: log,
      onCleanupError: ({ message }) => log(message),
      ...this.#defaults,
      ...overrides,
    };
    const directory = await VersionedDirectory.open(this.dir, options);
    this.#running = { directory, installer: new Installer(directory, options) };
    const left = await this.installer.start();
    const version = initialVersionOf(left, options.decrypts);
    if (version !== null) await this.installer.activate(version);
    return left;
  }

  stop(): void {
    this.#running?.directory.close();
    this.#running = null;
  }

  /** Checks and activates a version, and keeps it unless it is a candidate. */
  async install(texts: Texts, fields: Partial<PrefixVersion> = {}): Promise<void> {
    const version = versionOf(texts, fields);
    await this.installer.check(version, new AbortController().signal);
    await this.installer.activate(version);
    if (version.rollout === null) await this.installer.keep(version);
  }

  content(): Texts {
    return textsIn(this.dir);
  }

  read(path: string): string | null {
    return contentOrNull(join(this.linkPath, path))?.toString() ?? null;
  }

  stat(path: string): { readonly ino: number; readonly mtimeMs: number; readonly mode: number; readonly gid: number } {
    const { ino, mtimeMs, mode, gid } = statSync(join(this.dir, path));
    return { ino, mtimeMs, mode: mode & 0o7777, gid };
  }
}
