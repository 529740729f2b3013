// Loaded into a node with `--expose-gc --import`. On SIGUSR2, it collects garbage and reports the bytes that remain.
import { getHeapCodeStatistics, getHeapStatistics } from 'node:v8';

process.on('SIGUSR2', () => {
  globalThis.gc?.();
  // Finalizers run after this collection, and release more objects. The code statistics collect garbage again.
  setImmediate(() => {
    const code = getHeapCodeStatistics();
    const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size;
    const heap = getHeapStatistics();
    process.send?.({
      heap: { dataBytes: heap.used_heap_size - codeBytes, codeBytes, bufferBytes: heap.external_memory },
    });
  });
});
