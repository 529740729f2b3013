// @ts-check
import { Damage, PageFile } from './page-file.mjs';
import { walkFreeList } from './page-walk.mjs';

/** @type {import('./free-runs.d.mts').bytesInFreeRuns} */
export function bytesInFreeRuns(path, recordBytes) {
  const file = new PageFile(path);
  try {
    const { pageBytes, lastPage } = file.meta;
    const isFree = new Uint8Array(lastPage + 2);
    walkFreeList(file, (list) => markFree(isFree, list));
    let bytes = 0;
    for (let start = isFree.indexOf(1); start !== -1;) {
      const end = isFree.indexOf(0, start);
      bytes += Math.max(0, (end - start) * pageBytes - recordBytes);
      start = isFree.indexOf(1, end);
    }
    return bytes;
  } finally {
    file.close();
  }
}

/**
 * A list consists of 64-bit integers, and begins with their number. In lmdb-js, a positive entry is a page, a negative one
 * is the length of a run that starts at the next entry, and zero is a gap.
 * @param {Uint8Array} isFree @param {Buffer} list
 */
function markFree(isFree, list) {
  const entryAt = (/** @type {number} */ index) =>
    list.readUInt32LE(8 * index) + list.readInt32LE(8 * index + 4) * 2 ** 32;
  const count = entryAt(0);
  for (let index = 1; index <= count; index++) {
    const entry = entryAt(index);
    if (entry === 0) continue;
    const first = entry > 0 ? entry : entryAt(++index);
    const end = first + (entry > 0 ? 1 : -entry);
    if (first < 0 || end >= isFree.length)
      throw new Damage(`pages ${first} to ${end} are listed as free`, 'free pages');
    isFree.fill(1, first, end);
  }
}
