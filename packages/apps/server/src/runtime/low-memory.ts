import type { Warning } from '@skerry/node';

const mebibyte = 2 ** 20;
/** With less, the smallest shares of the heap and the workers do not fit. */
const limitMiBMin = 512;

export function lowMemoryWarnings(node: string, limitBytes: number): Warning[] {
  if (limitBytes >= limitMiBMin * mebibyte) return [];
  return [
    {
      what: `Node ${node} has only ${Math.floor(limitBytes / mebibyte)} MiB of memory, so the kernel may kill it even under a light load.`,
      todo: `Raise the memory limit of its container, service or machine to at least ${limitMiBMin} MiB, or 1 GiB in production, and restart the node.`,
    },
  ];
}
