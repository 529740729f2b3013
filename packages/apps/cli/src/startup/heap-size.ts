import { nodeMemory } from '../commands/server/memory-limit.ts';
import { heapOptions, type NodeMemory } from '../commands/server/memory-shares.ts';

const heapOption = /--max[-_](?:old[-_]space|heap)[-_]size/;
/** Node.js marks the inherited descriptors 3 to 16 close-on-exec. It stops at the next gap, so the 63 of bash's `<(…)` survives. */
const closedDescriptor = /\/(?:dev|proc\/self)\/fd\/(?:[3-9]|1[0-6])$/;

type Invocation = Pick<NodeJS.Process, 'platform' | 'execPath' | 'argv0' | 'execArgv' | 'argv' | 'env'>;

export interface RestartableProcess extends Invocation {
  readonly channel?: unknown;
  /** `env` is required here, because its default is an empty environment before Node.js 22.21.1 and 24.10. */
  readonly execve?: ((file: string, args: readonly string[], env: NodeJS.ProcessEnv) => void) | undefined;
}

/**
 * Starts this program again in the same process if its heap is too large for the memory limit, because V8 cannot resize a heap.
 *
 * The heap stays as it is if an option has set it, if the node would lose a descriptor that it needs, and before Node.js 22.15,
 * which has no `execve`. The workers then get a smaller share.
 */
export function fitHeapToMemoryLimit(self: RestartableProcess = process, memory: () => NodeMemory = nodeMemory): void {
  const { execve, execArgv, env } = self;
  if (execve === undefined || self.platform !== 'linux' || needsInheritedDescriptor(self)) return;
  if ([...execArgv, env['NODE_OPTIONS'] ?? ''].some((option) => heapOption.test(option))) return;
  const options = heapOptions(memory());
  if (options.length === 0) return;
  // `execArgv` omits the launcher's `--`, without which Node.js takes an `--env-file` among the arguments for its own.
  execve(self.execPath, [self.argv0, ...options, ...execArgv, '--', ...self.argv.slice(1)], env);
}

/** Whether the node has a parent's IPC channel, or a setting such as `--config /dev/fd/3`. */
function needsInheritedDescriptor({ channel, execArgv, argv, env }: RestartableProcess): boolean {
  const variables = Object.entries(env).flatMap(([name, value = '']) =>
    /^(?:SKERRY|NODE)_/.test(name) ? [value] : [],
  );
  return channel !== undefined || [...execArgv, ...argv, ...variables].some((text) => closedDescriptor.test(text));
}
