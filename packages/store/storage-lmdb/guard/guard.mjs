// @ts-check
/**
 * Opens a data file before the node does, in a child process, because a damaged file can crash the process. This is
 * plain JavaScript, so that it runs both from source and from a build. It receives one message from the parent, sends
 * one response and exits:
 * `{ path, budgetMs, critical: base64[] }` -> `{ kind: 'sound' | 'damaged' | 'failed', ... }`.
 */
import { open } from 'lmdb';
import { Damage, PageFile } from './page-file.mjs';
import { walk } from './page-walk.mjs';

/** @param {{ path: string, budgetMs: number, critical: string[] }} request */
function inspect({ path, budgetMs, critical }) {
  try {
    const file = new PageFile(path);
    try {
      const report = walk(file, {
        deadlineMs: performance.now() + budgetMs,
        critical: critical.map((prefix) => Buffer.from(prefix, 'base64')),
      });
      openAsTheNodeWill(path);
      const { recordsChecked, complete, unreadFrom } = report;
      const keyHashes = Buffer.from(report.keyHashes.buffer).toString('base64');
      return { kind: 'sound', recordsChecked, keyHashes, complete, unreadFrom: unreadFrom?.toString('base64') ?? null };
    } finally {
      file.close();
    }
  } catch (error) {
    if (error instanceof Damage) return { kind: 'damaged', message: error.message, where: error.where };
    const { message, code } = /** @type {NodeJS.ErrnoException} */ (error);
    return { kind: 'failed', message, code };
  }
}

/** Opens the file with LMDB, so that any crash happens in this child process. @param {string} path */
function openAsTheNodeWill(path) {
  const environment = open({
    path,
    noSubdir: true,
    readOnly: true,
    maxDbs: 1,
    encoding: 'binary',
    keyEncoding: 'binary',
    overlappingSync: false,
    safeRestore: true,
  });
  for (const reverse of [false, true]) for (const _ of environment.getRange({ limit: 1, reverse })) continue;
  void environment.close();
}

process.once('message', (request) => {
  process.send?.(inspect(/** @type {any} */ (request)), () => process.exit(0));
});
process.once('disconnect', () => process.exit(1));
