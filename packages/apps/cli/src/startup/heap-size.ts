import { nodeMemory } from '../server/memory-limit.ts';
import { heapOptions } from '../server/memory-shares.ts';

const heapOption = /--max[-_](?:old[-_]space|heap)[-_]size/;

/**
 * Starts this program again in the same process if its heap is too large for the memory limit, because V8 cannot resize a heap.
 *
 * The heap stays as it is if an option has set it, if a parent's IPC channel would be lost, and before Node.js 22.15, which has no
 * `execve`. The workers then get a smaller share.
 */
export function fitHeapToMemoryLimit(): void {
  const { execve } = process as { execve?: (file: string, args: readonly string[], env: NodeJS.ProcessEnv) => void };
  const given = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''];
  if (execve === undefined || process.platform !== 'linux' || process.channel !== undefined) return;
  if (given.some((option) => heapOption.test(option))) return;
  const options = heapOptions(nodeMemory());
  if (options.length === 0) return;
  // Before Node.js 22.21.1 and 24.10, the default is an empty environment, which would drop the token and the TLS settings.
  execve(process.execPath, [process.argv0, ...options, ...process.execArgv, ...process.argv.slice(1)], process.env);
}
