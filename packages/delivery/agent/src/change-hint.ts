import { watch, type FSWatcher } from 'node:fs';

/** The most directories to watch. The operating system limits file watches, and the application needs some too. */
const directoriesMax = 1_000;

/**
 * Notices changes in directories through the operating system, so that an idle agent need not examine thousands of files. It is
 * only a hint: there is no event for a change through another hard link, or from another host.
 */
export class ChangeHint {
  #watchers: FSWatcher[] = [];
  #isQuiet = false;

  /** True if the directories are watched, and nothing has happened in them. */
  get isQuiet(): boolean {
    return this.#isQuiet;
  }

  /** Forgets earlier events, and watches these directories if it can. */
  restart(directories: readonly string[]): void {
    this.stop();
    if (directories.length > directoriesMax) return;
    const stop = (): void => this.stop();
    try {
      for (const path of directories) this.#watchers.push(watch(path, { persistent: false }, stop).on('error', stop));
      this.#isQuiet = true;
    } catch {
      // A directory is missing, or no watch is left. The caller then examines every file.
      stop();
    }
  }

  stop(): void {
    for (const watcher of this.#watchers.splice(0)) watcher.close();
    this.#isQuiet = false;
  }
}
