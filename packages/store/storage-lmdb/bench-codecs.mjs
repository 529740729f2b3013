// @ts-check
/**
 * Prints how well each codec compresses typical values, and its CPU time per value across all threads.
 *
 * Usage: `node packages/store/storage-lmdb/bench-codecs.mjs [DIRECTORY]`
 *
 * Codecs from npm are measured if they are installed in that directory:
 * `npm install --prefix DIRECTORY snappyjs lz4js lz4-napi`
 */
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import * as zlib from 'node:zlib';
import { open } from 'lmdb';
import { createTestDirectory, removeTestDirectory } from '../../../test/support/directories.mjs';

/** The bytes per kind and size of value. The values differ, so that the CPU's branch predictor cannot learn them. */
const bytesPerTrial = 4 * 2 ** 20;
const docs = join(import.meta.dirname, '..', '..', '..', 'docs');
const prose = Buffer.concat(
  readdirSync(docs).flatMap((name) => (name.endsWith('.md') ? [readFileSync(join(docs, name))] : [])),
);

/** @param {number} below */
const any = (below) => Math.floor(Math.random() * below);
const service = () => ({
  name: `${['cart', 'search', 'billing', 'mail', 'stock'][any(5)]}-${any(1_000)}`,
  image: `registry.example/shop@${randomBytes(6).toString('hex')}`,
  replicas: any(12),
  endpoints: Array.from({ length: 1 + any(3) }, () => ({ host: `10.${any(4)}.${any(256)}.${any(256)}`, port: 8_080 })),
  timeoutMs: 50 * any(100),
  flags: { canary: any(2) === 0, tracing: any(2) === 0, rollout: any(101) },
});

/** @type {Record<string, (bytes: number) => Buffer>} */
const kinds = {
  JSON: (bytes) => Buffer.from(JSON.stringify(Array.from({ length: bytes / 128 }, service))).subarray(0, bytes),
  text: (bytes) => prose.subarray(any(prose.length - bytes)).subarray(0, bytes),
  random: (bytes) => randomBytes(bytes),
};

/** @typedef {{ share: number, packUs: number, unpackUs: number }} Figures */
/** @typedef {(values: Buffer[]) => Promise<Figures>} Trial */

/**
 * Returns the CPU time per value in microseconds, as the best of three rounds.
 * @param {Buffer[]} values @param {() => unknown} work
 */
async function timed(values, work) {
  let least = Number.POSITIVE_INFINITY;
  for (let round = 0; round < 3; round++) {
    const before = process.cpuUsage();
    await work();
    const { user, system } = process.cpuUsage(before);
    least = Math.min(least, (user + system) / values.length);
  }
  return least;
}

/** @param {Uint8Array[]} values */
const bytesOf = (values) => values.reduce((sum, { length }) => sum + length, 0);

/** @param {(value: Buffer) => Uint8Array} pack @param {(packed: Uint8Array, bytes: number) => unknown} unpack @returns {Trial} */
const codec = (pack, unpack) => async (values) => {
  const packed = values.map((value) => Buffer.from(pack(value)));
  return {
    share: bytesOf(packed) / bytesOf(values),
    packUs: await timed(values, () => values.forEach((value) => pack(value))),
    unpackUs: await timed(values, () => packed.forEach((one) => unpack(one, values[0].length))),
  };
};

/** LMDB's LZ4 cannot be called directly, so its times include a whole put or get. @type {Trial} */
async function lmdb(values) {
  const folder = createTestDirectory('codecs');
  const options = { path: folder, encoding: /** @type {const} */ ('binary'), noSync: true };
  const db = open({ ...options, compression: { threshold: 0 } });
  const packUs = await timed(values, () => Promise.all(values.map((value, key) => db.put(key, value))));
  const unpackUs = await timed(values, () => values.forEach((_, key) => db.getBinary(key)));
  await db.close();
  const raw = open(options);
  const share = bytesOf(values.map((_, key) => raw.getBinary(key) ?? Buffer.alloc(0))) / bytesOf(values);
  await raw.close();
  removeTestDirectory(folder);
  return { share, packUs, unpackUs };
}

/** @type {Record<string, Trial>} */
const trials = {
  'deflate 1': codec(
    (value) => zlib.deflateRawSync(value, { level: 1 }),
    (packed, bytes) => zlib.inflateRawSync(packed, { chunkSize: bytes + 1 }),
  ),
  'brotli 1': codec(
    (value) => zlib.brotliCompressSync(value, { params: { [zlib.constants.BROTLI_PARAM_QUALITY]: 1 } }),
    (packed, bytes) => zlib.brotliDecompressSync(packed, { chunkSize: bytes + 1 }),
  ),
  'LZ4 of lmdb': lmdb,
};
if (process.argv[2] !== undefined) {
  const installed = createRequire(join(resolve(process.argv[2]), 'index.js'));
  const [snappy, lz4, native] = ['snappyjs', 'lz4js', 'lz4-napi'].map((name) => installed(name));
  trials.snappyjs = codec(snappy.compress, snappy.uncompress);
  trials.lz4js = codec(lz4.compress, lz4.decompress);
  trials['lz4-napi'] = codec(native.compressSync, (packed) => native.uncompressSync(packed));
}

console.log('Size afterwards, µs to compress, µs to inflate\n');
console.log(`| value | ${Object.keys(trials).join(' | ')} |\n|${' --- |'.repeat(1 + Object.keys(trials).length)}`);
for (const [kind, make] of Object.entries(kinds)) {
  for (const bytes of kind === 'JSON' ? [256, 1_024, 2_048, 4_096, 65_536] : [4_096, 65_536]) {
    const values = Array.from({ length: Math.min(2_048, bytesPerTrial / bytes) }, () => make(bytes));
    const cells = [];
    for (const trial of Object.values(trials)) {
      const { share, packUs, unpackUs } = await trial(values);
      cells.push(`${Math.round(100 * share)} %, ${Math.round(packUs)}, ${Math.round(unpackUs)}`);
    }
    console.log(`| ${kind}, ${bytes < 1_024 ? `${bytes} B` : `${bytes / 1_024} KiB`} | ${cells.join(' | ')} |`);
  }
}
