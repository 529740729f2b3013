import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Gets the path of libfaketime from the `faketime` program, because its directory depends on the machine. `-m` selects
 * the thread-safe library. With the other one, a thread sees the real time while another thread reloads the offset.
 */
function findLibrary(): string | null {
  const { stdout } = spawnSync('faketime', ['-m', '-f', '+1h', 'sh', '-c', 'echo $LD_PRELOAD'], { encoding: 'utf8' });
  const preloaded = (stdout ?? '').trim().split(/[\s:]+/);
  return preloaded.find((path) => path.includes('libfaketime')) ?? null;
}

const library = findLibrary();

export const hasFaketime: boolean = library !== null;

/** Wall clocks of nodes that can be set while they run. Their monotonic clocks stay right. */
export class Clocks {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(folder, { recursive: true });
  }

  /** For the process of a node; nothing where there is no libfaketime. */
  env(node: string): Record<string, string> {
    if (library === null) return {};
    this.set(node, 0);
    return {
      LD_PRELOAD: library,
      FAKETIME_TIMESTAMP_FILE: this.#fileOf(node),
      // The file is read again after this many seconds.
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
    };
  }

  /** Puts the clock of a node ahead of the true time, or behind it. */
  set(node: string, seconds: number): void {
    writeFileSync(this.#fileOf(node), `${seconds < 0 ? '' : '+'}${seconds}\n`);
  }

  #fileOf(node: string): string {
    return join(this.#folder, `${node}.clock`);
  }
}

/**
 * The environment for a process tree whose wall and monotonic clocks {@link advanceSharedClock} moves together. The
 * offset is applied below Node.js, so its internal timers see the move too, which patching `Date` and `setTimeout`
 * would not achieve. Every reading of a clock reads `file`, so no process lags behind another.
 */
export function sharedClockEnv(file: string): Record<string, string> {
  if (library === null) throw new Error('moving clocks needs faketime');
  writeFileSync(file, '+0\n');
  return { LD_PRELOAD: library, FAKETIME_TIMESTAMP_FILE: file, FAKETIME_NO_CACHE: '1', DONT_FAKE_MONOTONIC: '0' };
}

/** Moves the clocks of this process, and of all others with the same {@link sharedClockEnv}. */
export function advanceSharedClock(seconds: number): void {
  const file = process.env['FAKETIME_TIMESTAMP_FILE'];
  if (file === undefined) throw new Error('this process does not run on a shared clock');
  writeFileSync(`${file}.new`, `+${Number(readFileSync(file, 'utf8')) + seconds}\n`);
  renameSync(`${file}.new`, file);
}
