import { fork, type ChildProcess } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { StorageCorruptError, StorageFailedError } from '@skerry/replica';
import { dataFileName } from './environment.ts';
import { StorageOpenError } from './errors.ts';
import { decodeKey, encodeKey, encodeOwnKey } from './record.ts';

/** Options for the check before a data directory is opened. All pages that lead to records are always checked. */
export interface VerifyOptions {
  /** The time limit for checking records, in key order. Default 600 ms. With 0, only critical records are checked. */
  readonly budgetMs?: number;
  /** Records whose key starts with one of these are checked however long it takes. Default: none. */
  readonly criticalPrefixes?: readonly string[];
}

export interface VerifiedKeys {
  /** The CRC-32 of the stored key of each record that was checked. */
  readonly keyHashes: Uint32Array;
  /** True: all records were checked. */
  readonly complete: boolean;
  /** A key at or before the first unchecked record, or '' if all records were checked. */
  readonly unreadFrom: string;
}

export const noVerifiedKeys: VerifiedKeys = { keyHashes: new Uint32Array(), complete: false, unreadFrom: '' };

export interface VerifyReport extends VerifiedKeys {
  readonly recordsChecked: number;
  readonly durationMs: number;
}

const defaultBudgetMs = 600;
/** If the check exceeds its time budget by this much, the disk is assumed to hang. */
const patienceMs = 60_000;
const startAttemptsMax = 10;
const startRetryMs = 50;
const checkAttemptsMax = 3;
/** The signals that damaged data can raise in LMDB. Any other comes from a supervisor, a user or the kernel's OOM killer. */
const crashSignals: ReadonlySet<string> = new Set(['SIGBUS', 'SIGSEGV', 'SIGABRT', 'SIGILL', 'SIGFPE', 'SIGTRAP']);
/** Errors that are caused by permissions or resource limits. Node reports them by name, and LMDB by number. */
const environmentErrors: ReadonlySet<string | number | undefined> = new Set(
  (['EACCES', 'EPERM', 'EROFS', 'EMFILE', 'ENFILE', 'ENOMEM'] as const).flatMap((name) => [
    name,
    constants.errno[name],
  ]),
);
/** This relative path resolves from both `src` and `dist`. */
const guardPath = fileURLToPath(new URL('../guard/guard.mjs', import.meta.url));

type Answer =
  | {
      readonly kind: 'sound';
      readonly recordsChecked: number;
      readonly keyHashes: string;
      readonly complete: boolean;
      readonly unreadFrom: string | null;
    }
  | { readonly kind: 'damaged'; readonly message: string; readonly where: string }
  | { readonly kind: 'failed'; readonly message: string; readonly code?: string | number }
  | { readonly kind: 'interrupted'; readonly message: string };

/**
 * Checks a data directory in a child process, because some corruption makes LMDB raise SIGBUS, which cannot be caught.
 * Throws `StorageCorruptError` if the data is corrupt or crashed the child. A directory without data needs no child
 * process.
 */
export async function verifyFolder(folder: string, options: VerifyOptions = {}): Promise<VerifyReport> {
  const path = join(folder, dataFileName);
  if (!existsSync(path) || statSync(path).size === 0)
    return { ...noVerifiedKeys, recordsChecked: 0, complete: true, durationMs: 0 };
  const startedMs = performance.now();
  const budgetMs = options.budgetMs ?? defaultBudgetMs;
  // The storage's own records are always checked, because a directory without a journal state would get a new, empty journal.
  const prefixes = [encodeOwnKey(''), ...(options.criticalPrefixes ?? []).map(encodeKey)];
  const critical = prefixes.map((prefix) => prefix.toString('base64'));
  const check = async (): Promise<Answer> => ask(await startGuard(path), { path, budgetMs, critical });
  let answer = await check();
  // systemd signals every process of a service. Only the node decides what a signal means, so the check starts again.
  for (let attempt = 1; answer.kind === 'interrupted' && attempt < checkAttemptsMax; attempt++) answer = await check();
  switch (answer.kind) {
    case 'sound': {
      const lastChecked = Buffer.from(answer.unreadFrom ?? '', 'base64');
      const unreadFrom = lastChecked.compare(encodeKey('')) < 0 ? '' : decodeKey(lastChecked);
      return {
        keyHashes: new Uint32Array(Uint8Array.from(Buffer.from(answer.keyHashes, 'base64')).buffer),
        recordsChecked: answer.recordsChecked,
        complete: answer.complete,
        unreadFrom,
        durationMs: performance.now() - startedMs,
      };
    }
    case 'damaged':
      throw new StorageCorruptError(`${path}: ${answer.message}`, `${dataFileName}, ${answer.where}`);
    case 'interrupted':
      throw notChecked(answer.message);
    case 'failed':
      if (environmentErrors.has(answer.code)) throw notChecked(`${path} cannot be opened: ${answer.message}`);
      throw new StorageCorruptError(`${path} cannot be opened: ${answer.message}`, dataFileName);
  }
}

function notChecked(why: string): StorageOpenError {
  return new StorageOpenError(
    'CHECK_FAILED',
    `${why}. This does not indicate corrupt data: fix the cause and start again`,
  );
}

/**
 * Starts the child process, with retries. A fork can fail transiently when the system is short of resources, or with
 * EBUSY after a race for a file descriptor.
 */
async function startGuard(path: string): Promise<ChildProcess> {
  for (let attempt = 1; ; attempt++) {
    try {
      // Detached, so that signals to the node's process group do not reach it.
      return fork(guardPath, [], { detached: true, execArgv: [], stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
    } catch (error) {
      if (attempt === startAttemptsMax) throw cannotStart(path, error);
      await sleep(startRetryMs);
    }
  }
}

function cannotStart(path: string, cause: unknown): StorageFailedError {
  return new StorageFailedError(`could not start the integrity check of ${path}`, { cause });
}

function ask(
  child: ChildProcess,
  request: { readonly path: string; readonly budgetMs: number; readonly critical: readonly string[] },
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    let output = '';
    const timer = setTimeout(() => {
      child.kill('SIGKILL');
      reject(new StorageFailedError(`the integrity check of ${request.path} timed out`));
    }, request.budgetMs + patienceMs);
    child.stderr?.on('data', (chunk: Buffer) => (output += chunk.toString()));
    child.once('error', (error) => {
      clearTimeout(timer);
      reject(cannotStart(request.path, error));
    });
    child.once('message', (answer) => {
      clearTimeout(timer);
      resolve(answer as Answer);
    });
    child.once('close', (code, signal) => {
      clearTimeout(timer);
      // This has no effect if the child has already responded.
      const how = signal === null ? `exited with code ${code}` : `was killed by ${signal}`;
      const message = `the process that checked ${request.path} ${how} ${output}`.trim();
      if (signal !== null && crashSignals.has(signal)) reject(new StorageCorruptError(message, dataFileName));
      else resolve({ kind: 'interrupted', message });
    });
    child.send(request, () => {
      // Ignore send errors. If the child has already exited, the 'close' handler reports that.
    });
  });
}
