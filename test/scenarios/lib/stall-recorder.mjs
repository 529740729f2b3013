// @ts-check
/**
 * Loaded into a node with `--import`. Reports each delay of the node to the parent process over IPC, as a `Stall`.
 * Plain JavaScript, so that it needs no build.
 */
import { subscribe } from 'node:diagnostics_channel';
import { watchStalls } from './stall-watch.mjs';

// The check that precedes opening a data directory runs in a separate process, which inherits the flags.
if (process.argv[2] === 'server' && process.send !== undefined) {
  /** @param {import('./stalls.ts').Stall} stall */
  const tell = (stall) => void process.send?.({ stall });
  watchStalls(tell);
  subscribe('skerry:storage:commit', (message) => {
    const { startMs, endMs } = /** @type {{ startMs: number, endMs: number }} */ (message);
    tell({ kind: 'sync', fromMs: performance.timeOrigin + startMs, toMs: performance.timeOrigin + endMs });
  });
}
