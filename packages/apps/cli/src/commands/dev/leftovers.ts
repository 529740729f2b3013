import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isAlive, type DevNodeState, type DevState } from '../../shared/cluster/dev-state.ts';

/**
 * Kills the nodes that a killed supervisor left behind, and returns their names. A running node notices the
 * supervisor's death and stops, but a paused node cannot. Process ids are reused, so a process is killed only if its
 * command line has the node's name and data directory.
 */
export function killLeftovers(state: DevState): string[] {
  const nodes = state.regions.flatMap((region) => region.nodes);
  const left = nodes.filter((node) => node.pid !== null && isAlive(node.pid) && isNode(node.pid, node));
  for (const { pid } of left) {
    if (pid !== null) process.kill(pid, 'SIGKILL');
  }
  return [...left.map((node) => node.name), ...killLeftNats(state)];
}

/** `nats-server` does not watch the supervisor, so it keeps running when the supervisor is killed. */
function killLeftNats({ nats }: DevState): string[] {
  if (nats === undefined || nats.pid === null || !isAlive(nats.pid)) return [];
  const words = commandLineOf(nats.pid);
  if (!(words[0] ?? '').endsWith('nats-server') || !words.includes(nats.storeDir)) return [];
  process.kill(nats.pid, 'SIGKILL');
  return ['nats-server'];
}

function isNode(pid: number, node: DevNodeState): boolean {
  const words = commandLineOf(pid);
  const dataDir = join(dirname(node.log), node.name);
  return words.includes('server') && words.includes(node.name) && words.includes(dataDir);
}

/** The command line of a process. Empty if there is no /proc, or if the process has exited. */
function commandLineOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  } catch {
    return [];
  }
}
