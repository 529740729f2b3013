import type { PrefixVersion } from '@skerry/config';
import { fileSetProblem, type FileSet } from './file-set.ts';
import { runHook, type HookOptions } from './hooks.ts';
import type { Log } from './log.ts';
import type { VersionedDirectory } from './versioned-directory.ts';

export interface InstallerOptions extends Pick<HookOptions, 'env'> {
  readonly prefix: string;
  readonly check: string | undefined;
  readonly reload: string | undefined;
  /** The time limit of each run of `check` and `reload`. */
  readonly timeoutMs: number;
  readonly log: Log;
}

/** The steps that `followPrefix` runs, one at a time, to put a version into use. A step fails by throwing the reason. */
export class Installer {
  readonly #directory: VersionedDirectory;
  readonly #options: InstallerOptions;

  constructor(directory: VersionedDirectory, options: InstallerOptions) {
    this.#directory = directory;
    this.#options = options;
  }

  /** The stored version that an earlier process left. Activating it ends a candidate, and completes a pending reload. */
  async initial(): Promise<FileSet | undefined> {
    const directory = this.#directory;
    try {
      return await directory.readStored();
    } catch (error) {
      const message = `cannot start from the version on disk: ${(error as Error).message}`;
      this.#options.log('problem', message, { kind: 'initial' });
    }
    // Nothing is activated until Skerry responds, and the link must not stay on a candidate that long.
    if (directory.stored !== null && directory.stored !== directory.current) {
      await directory.setReloadPending(true);
      await directory.switchTo(directory.stored);
    }
    return undefined;
  }

  async check({ values }: PrefixVersion, signal: AbortSignal): Promise<void> {
    const { check, env, timeoutMs } = this.#options;
    const version = await this.#write(values);
    if (check === undefined) return;
    const checked = { ...env, SKERRY_DIR: this.#directory.pathOf(version) };
    await runHook(check, { name: 'check', env: checked, timeoutMs, signal });
  }

  /** A shutdown does not interrupt this step, because half a reload can leave the application in any state. */
  async activate({ values, digest, rollout }: PrefixVersion): Promise<void> {
    const directory = this.#directory;
    const { reload, env, timeoutMs, log } = this.#options;
    const version = await this.#write(values);
    // The mark precedes the switch, so a link to any other version means a candidate, and a restart completes the switch.
    if (rollout === null) await directory.markStored(version, values);
    if (version !== directory.current) {
      // A run of --once without --reload leaves the reload to the next agent, unless no application can have read the files yet.
      const mayBeLoaded = reload !== undefined || directory.current !== null;
      if (mayBeLoaded && !directory.hasSameContent(version)) await directory.setReloadPending(true);
      await directory.switchTo(version);
      log('switched', `switched to ${describeVersion(digest, rollout)}`, { version: digest, rollout });
    }
    await this.#removeUnused(version);
    if (reload === undefined || !directory.isReloadPending) return;
    await runHook(reload, { name: 'reload', env: { ...env, SKERRY_DIR: directory.path }, timeoutMs, mayDetach: true });
    await directory.setReloadPending(false);
    log('reloaded', 'reloaded', { version: digest });
  }

  /** Makes a promoted candidate the stored version. */
  async keep({ values }: PrefixVersion): Promise<void> {
    await this.#directory.markStored(await this.#directory.write(values), values);
  }

  async #write(files: FileSet): Promise<string> {
    const problem = fileSetProblem(files, this.#options.prefix);
    if (problem !== null) throw new Error(problem);
    const version = await this.#directory.write(files);
    await this.#removeUnused(version);
    return version;
  }

  /** An old version that cannot be removed must not hold up a new one. */
  async #removeUnused(wanted: string): Promise<void> {
    await this.#directory.removeUnused(wanted).catch((error: Error) => {
      this.#options.log('problem', `cannot remove an old version: ${error.message}`, { kind: 'cleanup' });
    });
  }
}

export function describeVersion(digest: string | null, rollout: string | null): string {
  if (digest === null) return 'no version';
  return rollout === null ? `stored version ${digest}` : `candidate ${digest} of rollout ${rollout}`;
}
