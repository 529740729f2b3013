import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const root = '/sys/fs/cgroup';

/** A control group whose processes have so much memory together, the pages of their files included, and no swap. */
export class MemoryLimit {
  readonly #group: string;

  private constructor(group: string) {
    this.#group = group;
  }

  /** Null where this machine or this user has none. */
  static create(bytes: number): MemoryLimit | null {
    const name = `skerry-${process.pid}-memory`;
    try {
      // cgroup v1 allows a child of this process's own group, so the limits of that group still apply.
      const [, own] = /^\d+:memory:(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8')) ?? [];
      if (own === undefined) writeFileSync(join(root, 'cgroup.subtree_control'), '+memory', { flag: 'r+' });
      const group = own === undefined ? join(root, name) : join(root, 'memory', own, name);
      mkdirSync(group);
      const [limit, swap] =
        own === undefined ? ['memory.max', 'memory.swap.max'] : ['memory.limit_in_bytes', 'memory.swappiness'];
      writeFileSync(join(group, limit), String(bytes));
      if (existsSync(join(group, swap))) writeFileSync(join(group, swap), '0');
      return new MemoryLimit(group);
    } catch {
      return null;
    }
  }

  /** Starts a process in it. */
  get runner(): readonly string[] {
    return ['sh', '-c', 'echo $$ > "$0" && exec "$@"', join(this.#group, 'cgroup.procs')];
  }

  get isEmpty(): boolean {
    return readFileSync(join(this.#group, 'cgroup.procs'), 'utf8') === '';
  }

  /** Once its processes have ended. */
  remove(): void {
    rmdirSync(this.#group);
  }
}
