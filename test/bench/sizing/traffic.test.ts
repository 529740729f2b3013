import { expect, test } from 'vitest';
import { outsideBytes } from './traffic.ts';

test('the traffic of a region counts both directions with headers, and no connection within the region', () => {
  const line = (from: number, to: number, pid: number): string =>
    `0 0 127.0.0.1:${from} 127.0.0.1:${to} users:(("node",pid=${pid},fd=3)) cubic bytes_sent:100 bytes_acked:101 ` +
    'bytes_received:20 segs_out:3 segs_in:2 data_segs_out:1 data_segs_in:1';
  const list = [line(1, 2, 10), line(2, 1, 11), line(3, 2, 20), line(2, 3, 11), ''].join('\n');
  expect([...outsideBytes(list, [10, 11])]).toEqual([['127.0.0.1:2 127.0.0.1:3', 120 + 5 * 52]]);
});
