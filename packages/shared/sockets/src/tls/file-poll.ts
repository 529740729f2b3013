import { watch, type FSWatcher } from 'node:fs';
import { dirname } from 'node:path';
import { Poll, type SetTimer } from '@skerry/base';

const pollMs = 1_000;

const setTimer: SetTimer = (delayMs, run) => {
  const timer = setTimeout(run, delayMs).unref();
  return () => clearTimeout(timer);
};

/**
 * Calls `check` within a second of a change in the directories of some files, and every second while it returns true. The idle poll
 * finds the changes that cause no event, as on a network file system. Returns a function that stops it.
 */
export function pollFiles(paths: readonly string[], check: () => boolean): () => void {
  const watchers: FSWatcher[] = [];
  // The watches end until the next poll, because a directory may have been replaced, or may contain a busy file.
  const onEvent = (): void => {
    for (const watcher of watchers.splice(0)) watcher.close();
    poll.wake();
  };
  const watchDirectories = (): void => {
    try {
      for (const directory of new Set(paths.map((path) => dirname(path))))
        watchers.push(watch(directory, { persistent: false }, onEvent).on('error', onEvent));
    } catch {
      onEvent();
    }
  };
  const poll = new Poll({ nowMs: () => performance.now(), setTimer }, pollMs, () => {
    if (watchers.length === 0) watchDirectories();
    if (check()) poll.wake();
  });
  return () => {
    poll.stop();
    for (const watcher of watchers.splice(0)) watcher.close();
  };
}
