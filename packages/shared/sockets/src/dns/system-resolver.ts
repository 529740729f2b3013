import { spawn, type ChildProcess } from 'node:child_process';
import type { LookupAddress, LookupOptions } from 'node:dns';
import { getDefaultResultOrder, lookup } from 'node:dns/promises';

/*
 * `dns.lookup` blocks a thread of libuv's pool, which runs only two lookups at a time, cannot cancel them, and waits for them at
 * exit. `dns.Resolver` does not block, but ignores the hosts file, search domains and nsswitch.conf. So lookups go to the system's
 * resolver in a child process that has a thread for each.
 */

/** The limit on concurrent lookups per child process. Further lookups start another process. */
const lookupsMax = 16;
/**
 * An idle child process exits after this long to free its memory, because a node resolves names only while it dials.
 */
const idleMs = 5_000;

/**
 * The source of the child process. It kills itself on disconnect, because a normal exit would wait for running lookups.
 */
const program = `
  process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
  process.on('message', ({ id, host, options }) =>
    require('node:dns').lookup(host, options, (error, addresses) => process.send({ id, addresses, error: error?.message })),
  );
`;

interface Reply {
  readonly id: number;
  readonly addresses?: LookupAddress[];
  readonly error?: string;
}

const processes = new Set<LookupProcess>();

/** Resolves a name as `dns.lookup` does, without delaying other lookups, disk I/O or the exit of this process. */
export async function resolveIsolated(host: string, { hints }: Pick<LookupOptions, 'hints'>): Promise<LookupAddress[]> {
  // This name never goes to a name server (RFC 6761, section 6.3).
  if (host === 'localhost') return lookup(host, { hints, all: true });
  const free = [...processes].find((candidate) => candidate.hasRoom) ?? new LookupProcess();
  return free.lookup(host, { hints, all: true, order: getDefaultResultOrder() });
}

class LookupProcess {
  readonly #child: ChildProcess;
  readonly #running = new Map<number, (reply: Reply) => void>();
  #nextId = 0;
  #idleTimer: NodeJS.Timeout | undefined;

  constructor() {
    this.#child = spawn(process.execPath, ['--input-type=commonjs', '--eval', program], {
      // libuv gives lookups half of its threads. NODE_OPTIONS may name a debugger port or an agent meant for the node.
      env: { ...process.env, NODE_OPTIONS: '', UV_THREADPOOL_SIZE: String(2 * lookupsMax) },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    this.#child.on('message', (reply: Reply) => this.#finish(reply));
    this.#child.on('error', ({ message }) => this.#end(message));
    this.#child.on('exit', (code, signal) => this.#end(`it exited with ${signal ?? code}`));
    this.#child.unref();
    this.#child.channel?.unref();
    processes.add(this);
  }

  get hasRoom(): boolean {
    return this.#running.size < lookupsMax;
  }

  lookup(host: string, options: LookupOptions): Promise<LookupAddress[]> {
    clearTimeout(this.#idleTimer);
    const id = this.#nextId++;
    return new Promise((resolve, reject) => {
      this.#running.set(id, ({ addresses, error }) =>
        addresses === undefined ? reject(new Error(`the DNS lookup of ${host} failed: ${error}`)) : resolve(addresses),
      );
      // A process that could not start has no channel, and reports why in its `error` event.
      if (this.#child.connected) this.#child.send({ id, host, options });
    });
  }

  #finish(reply: Reply): void {
    this.#running.get(reply.id)?.(reply);
    this.#running.delete(reply.id);
    if (this.#running.size === 0) this.#idleTimer = setTimeout(() => this.#end('it was idle'), idleMs).unref();
  }

  #end(reason: string): void {
    processes.delete(this);
    for (const [id, settle] of this.#running) settle({ id, error: `the lookup process is unavailable: ${reason}` });
    this.#running.clear();
    if (this.#child.connected) this.#child.disconnect();
  }
}
