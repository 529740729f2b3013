// Loaded into a node with `--import`. A signal blocks the node's event loop for a second while its other threads keep
// running, like a long computation or a garbage collection.
const stallMs = Number(process.env.STALL_MS ?? '1000');
const never = new Int32Array(new SharedArrayBuffer(4));

process.on('SIGUSR2', () => {
  Atomics.wait(never, 0, 0, stallMs);
});
