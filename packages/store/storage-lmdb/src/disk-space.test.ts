import { expect, it } from 'vitest';
import { inBytes } from './disk-space.ts';

it('counts blocks in frsize, and in bsize only if Node.js or the file system reports no frsize', () => {
  const [counts, bytes] = [
    { bavail: 10, blocks: 100 },
    { freeBytes: 40_960, capacityBytes: 409_600 },
  ];
  expect(inBytes({ ...counts, bsize: 1_048_576, frsize: 4_096 })).toEqual(bytes);
  expect(inBytes({ ...counts, bsize: 4_096, frsize: 0 })).toEqual(bytes);
  expect(inBytes({ ...counts, bsize: 4_096 })).toEqual(bytes);
});
