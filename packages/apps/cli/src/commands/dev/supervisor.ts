import { CliError, exitCode } from '@skerry/processes';
import type { NodeState } from '../../shared/cluster/dev-state.ts';
import type { DevNode } from './layout.ts';
import { NodeProcess, type NodeExit } from './node-process.ts';

/**
 * The actions on the nodes of a dev cluster. `kill` sends SIGKILL. `restart` also starts a killed or crashed node.
 * `rebuild` is a restart that moves the data aside and copies it from the peers.
 */
export const nodeActions = ['kill', 'restart', 'rebuild', 'pause', 'resume'] as const;
export type NodeAction = (typeof nodeActions)[number];

export interface SupervisorOptions {
  /** The program that runs a node and its arguments. */
  readonly launch: (node: DevNode) => { readonly command: string; readonly args: readonly string[] };
  /** Called when a node exits unexpectedly. The node is not restarted, so that the crash is noticed. */
  readonly onCrash: (node: DevNode, exit: NodeExit) => void;
  /** Called when the state of a node changes. */
  readonly onChange: () => void;
  /** How long a node may take to stop before it is killed. */
  readonly stopGraceMs: number;
}

/** Runs the processes of a dev cluster, and stops, restarts or pauses them on request. */
export class Supervisor {
  readonly #processes = new Map<string, NodeProcess>();
  readonly #options: SupervisorOptions;

  constructor(nodes: readonly DevNode[], options: SupervisorOptions) {
    this.#options = options;
    for (const node of nodes) this.#register(node);
  }

  /** Starts an additional node. */
  add(node: DevNode): void {
    this.#register(node).start();
    this.#options.onChange();
  }

  /** Stops a node and forgets it. */
  async remove(name: string): Promise<void> {
    await this.#find(name).stop(this.#options.stopGraceMs);
    this.#processes.delete(name);
  }

  /** `extraArgs` apply only to this start. */
  startAll(extraArgs: (name: string) => readonly string[] = () => []): void {
    for (const [name, node] of this.#processes) node.start(extraArgs(name));
    this.#options.onChange();
  }

  /** Stops all nodes concurrently, and resolves when all have exited. */
  async stopAll(): Promise<void> {
    await Promise.all([...this.#processes.values()].map((node) => node.stop(this.#options.stopGraceMs)));
  }

  state(name: string): { readonly state: NodeState; readonly pid: number | null } {
    const node = this.#find(name);
    return { state: node.state, pid: node.pid };
  }

  /**
   * Resolves when the action is complete; for `restart`, when the new process has been spawned. Throws {@link CliError}
   * if the action is not possible.
   */
  async act(action: NodeAction, name: string): Promise<void> {
    const node = this.#find(name);
    switch (action) {
      case 'kill':
        requireProcess(node);
        await node.kill();
        break;
      case 'restart':
      case 'rebuild':
        await node.stop(this.#options.stopGraceMs);
        node.start(action === 'rebuild' ? ['--rebuild'] : []);
        break;
      case 'pause':
        requireProcess(node);
        node.pause();
        break;
      case 'resume':
        requireProcess(node);
        node.resume();
        break;
    }
    this.#options.onChange();
  }

  /** Restarts a node, and calls `whileStopped` in between. */
  async restart(name: string, whileStopped: () => void): Promise<void> {
    const node = this.#find(name);
    await node.stop(this.#options.stopGraceMs);
    whileStopped();
    node.start([]);
    this.#options.onChange();
  }

  #register(node: DevNode): NodeProcess {
    const { launch, onCrash, onChange } = this.#options;
    const onExit = (exit: NodeExit): void => {
      if (!exit.expected) onCrash(node, exit);
      onChange();
    };
    const process = new NodeProcess({ name: node.name, ...launch(node), logFile: node.logFile, onExit });
    this.#processes.set(node.name, process);
    return process;
  }

  #find(name: string): NodeProcess {
    const node = this.#processes.get(name);
    if (node === undefined) {
      throw new CliError(
        `unknown node ${name}; the nodes are ${[...this.#processes.keys()].join(', ')}`,
        exitCode.refused,
      );
    }
    return node;
  }
}

function requireProcess(node: NodeProcess): void {
  if (node.pid === null) throw new CliError(`${node.name} is not running`, exitCode.refused);
}
