// @ts-check
/**
 * A process that uses a storage: `node child.mjs <mode> <folder>`. It runs on the build, and prints
 * one line for each thing that its parent wants to know, at once.
 */
import fs, { existsSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { compactFolder, openStorage } from '../../../packages/store/storage-lmdb/dist/index.js';

const [mode, folder = ''] = process.argv.slice(2);
/** @param {string} line */
const print = (line) => writeSync(1, `${line}\n`);
const bytes = (/** @type {unknown} */ value) => new TextEncoder().encode(String(value));
const events = { onFull: () => {}, onCorrupt: () => {} };
const options = { folder, events, journalFileBytes: 64 * 1_024 };

process.on('unhandledRejection', (reason) => print(`unhandled ${String(reason)}`));

/** Batch n: `1 + n % 7` records of its own, five records that every batch overwrites, and its number. @param {number} n */
function batchOf(n) {
  return [
    ...Array.from({ length: 1 + (n % 7) }, (_, i) => ({ key: `own/${n}/${i}`, value: bytes('x'.repeat(200)) })),
    ...Array.from({ length: 5 }, (_, i) => ({ key: `shared/${i}`, value: bytes(n) })),
    { key: 'last', value: bytes(n) },
  ];
}

/** Submits while every sync fails; prints what became of each. */
async function failing() {
  const storage = await openStorage(options);
  const report = (/** @type {string} */ name) => (/** @type {any} */ error) =>
    print(`${name} ${error?.name ?? 'resolved'}`);
  const submits = ['a', 'b', 'c'].map((key) =>
    storage.submit([{ key, value: bytes('lost') }]).then(report(key), report(key)),
  );
  await Promise.all(submits);
  await storage.submit([{ key: 'd', value: bytes('lost') }]).then(report('d'), report('d'));
  print(`visible ${['a', 'b', 'c', 'd'].some((key) => storage.get(key) !== undefined)}`);
  for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve));
  print('end');
  process.exit(0);
}

/** Submits while the sync hangs for as long as the file HANG_FILE is there. */
async function hanging() {
  const hangFile = process.env['HANG_FILE'] ?? '';
  const storage = await openStorage(options);
  await storage.submit([{ key: 'before', value: bytes(1) }]);
  writeFileSync(hangFile, '');
  let resolved = false;
  const submitMs = performance.now();
  const submits = ['x', 'y'].map((key) => storage.submit([{ key, value: bytes(1) }]).then(() => (resolved = true)));
  const blockedMs = performance.now() - submitMs;
  let turns = 0;
  while (storage.pendingForMs() < 400) {
    await new Promise((resolve) => setTimeout(resolve, 1));
    turns += 1;
    if (resolved) break;
  }
  print(
    JSON.stringify({
      resolved,
      turns,
      blockedMs,
      pendingMs: storage.pendingForMs(),
      visible: storage.get('x') !== undefined,
      before: storage.get('before') !== undefined,
    }),
  );
  if (existsSync(hangFile)) rmSync(hangFile);
  await Promise.all(submits);
  print(
    JSON.stringify({
      resolved,
      pendingMs: storage.pendingForMs(),
      visible: storage.get('x') !== undefined && storage.get('y') !== undefined,
    }),
  );
  await storage.close();
}

/** Fills the disk, submits more than it takes, and closes while that waits. */
async function full() {
  let isFull = () => {};
  const stalled = new Promise((resolve) => (isFull = () => resolve(null)));
  const onFull = (/** @type {boolean} */ now) => now && isFull();
  const storage = await openStorage({ ...options, events: { ...events, onFull }, reserveBytes: 0 });
  const ballast = openSync(`${folder}.ballast`, 'w');
  try {
    for (;;) writeSync(ballast, new Uint8Array(4_096));
  } catch {
    print('no space');
  }
  for (let n = 0; n < 300; n++) storage.submit(batchOf(n)).catch(() => {});
  await stalled;
  await storage.close();
  print('closed');
}

/** Is killed after its last batch, so that the newest writes are only in the journal. */
async function crashing() {
  const storage = await openStorage(options);
  for (let n = 0; n < 300; n++) await storage.submit(batchOf(n));
  process.kill(process.pid, 'SIGKILL');
}

/** Compacts the directory, and is killed before the file operation with the number `KILL_AT`. */
async function compacting() {
  let left = Number(process.env['KILL_AT']);
  for (const /** @type {any} */ api of [fs, fs.promises])
    for (const name of Object.keys(api).filter((key) => /^(?:open|mkdir|chmod|rename|rm|unlink|fsync)/.test(key))) {
      const original = api[name];
      api[name] = (/** @type {unknown[]} */ ...args) => {
        if (--left === 0) process.kill(process.pid, 'SIGKILL');
        return original(...args);
      };
    }
  syncBuiltinESMExports();
  await compactFolder(folder);
  print('compacted');
}

const modes = { failing, hanging, full, crashing, compacting };
await modes[/** @type {keyof typeof modes} */ (mode)]();
