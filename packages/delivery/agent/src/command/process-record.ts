import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { identityOf, type ProcessIdentity } from '@skerry/processes';
import { contentOrNull, targetOrNull } from '../disk.ts';

/** Identifies the processes of one start of the command. */
export interface CommandIdentity {
  /** A random value in the environment of the command, which its descendants inherit. */
  readonly mark: string;
  /** The first process, which may overwrite its environment. Null until it has started. */
  readonly root: ProcessIdentity | null;
}

interface Stored extends CommandIdentity {
  readonly agent: ProcessIdentity | null;
  /** The boot and the PID namespace in which the IDs and start times are valid. */
  readonly system: string;
}

/**
 * The file in the state directory that lets the next agent find a command which has survived this one. It is not synced,
 * because no command survives a power failure.
 */
export class ProcessRecord {
  readonly path: string;
  #text: string | null = null;

  constructor(stateDirectory: string) {
    this.path = join(stateDirectory, 'command.json');
  }

  /** The command that an earlier agent has left, or null. Its processes may have exited since. */
  read(): CommandIdentity | null {
    const stored = parse(contentOrNull(this.path)?.toString() ?? '');
    if (stored === null) return null;
    const { mark, root, agent, system } = stored;
    if (system !== systemId()) return { mark, root: null };
    // The directory is a copy of one whose agent still runs.
    if (agent !== null && identityOf(agent.pid)?.born === agent.born) return null;
    return { mark, root };
  }

  write(identity: CommandIdentity): void {
    this.#text = JSON.stringify({ ...identity, agent: identityOf(process.pid), system: systemId() } satisfies Stored);
    this.repair();
  }

  /** Writes the record again if it was deleted or changed, or if the last write failed. */
  repair(): void {
    if (this.#text === null || contentOrNull(this.path)?.toString() === this.#text) return;
    writeFileSync(`${this.path}.new`, this.#text, { mode: 0o600 });
    renameSync(`${this.path}.new`, this.path);
  }

  remove(): void {
    this.#text = null;
    rmSync(this.path, { force: true });
  }
}

function parse(text: string): Stored | null {
  try {
    const stored = JSON.parse(text) as Stored;
    const isValid = [stored.root, stored.agent].every((one) => one === null || Number.isInteger(one.pid));
    return isValid && /^[\da-f]{32}$/.test(stored.mark) ? stored : null;
  } catch {
    return null;
  }
}

/** Linux counts start times from the boot. Other systems give a date, which needs no such scope. */
function systemId(): string {
  try {
    return `${readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim()} ${targetOrNull('/proc/self/ns/pid')}`;
  } catch {
    return '';
  }
}
