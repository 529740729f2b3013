import { fork, spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { GeneratorResult, Order, Query, Report } from '../generator.ts';
import { reportOfGo, type GoReport } from './go-generator.ts';

type Result = readonly GeneratorResult[] | null;

/**
 * A load generator in its own process. Each system keeps one for all of its measurements, so that one client's heap and
 * compiled code cannot affect another's.
 */
export class GeneratorProcess {
  readonly #child: ChildProcess;
  readonly #exited: Promise<void>;
  #pending: {
    readonly order: Order;
    readonly onEdge: ((edge: 'open' | 'close') => void) | undefined;
    readonly resolve: (result: unknown) => void;
    readonly reject: (error: Error) => void;
  } | null = null;
  #failure: Error | null = null;

  /** Runs `goProgram` if there is one, and otherwise the Node generator with `nodeArgs`. */
  constructor(goProgram: string | null, nodeArgs: readonly string[]) {
    if (goProgram === null) {
      this.#child = fork(fileURLToPath(new URL('../generator.js', import.meta.url)), {
        execArgv: [...nodeArgs],
        stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      });
      this.#child.on('message', (report: Report) => this.#receive(report));
    } else {
      const child = spawn(goProgram, { stdio: ['pipe', 'pipe', 'inherit'] });
      child.stdin.on('error', (error) => this.#fail(error));
      createInterface({ input: child.stdout }).on('line', (line) => {
        if (this.#pending !== null) this.#receive(reportOfGo(JSON.parse(line) as GoReport, this.#pending.order));
      });
      this.#child = child;
    }
    this.#exited = new Promise((resolve) => {
      const end = (error: Error): void => {
        this.#fail(error);
        resolve();
      };
      this.#child.on('error', end);
      this.#child.once('exit', (code, signal) => end(new Error(`the load generator exited: ${code ?? signal}`)));
    });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Rejects if the order fails. After `timeoutMs` it also kills the generator, whose load would disturb other systems. */
  tell(order: Exclude<Order, Query>, timeoutMs: number, onEdge?: (edge: 'open' | 'close') => void): Promise<Result> {
    return this.#send(order, timeoutMs, onEdge) as Promise<Result>;
  }

  /** Like {@link tell}, but resolves to the query's outcome. */
  ask<Outcome>(query: Query, timeoutMs: number): Promise<Outcome> {
    return this.#send(query, timeoutMs) as Promise<Outcome>;
  }

  async #send(order: Order, timeoutMs: number, onEdge?: (edge: 'open' | 'close') => void): Promise<unknown> {
    if (this.#failure !== null) throw this.#failure;
    if (this.#pending !== null) throw new Error('the load generator is still running the previous command');
    const timer = setTimeout(() => {
      this.#fail(new Error(`the load generator did not finish '${order.order}' in ${timeoutMs} ms`));
      this.#child.kill('SIGKILL');
    }, timeoutMs);
    try {
      return await new Promise<unknown>((resolve, reject) => {
        this.#pending = { order, onEdge, resolve, reject };
        if (this.#child.stdin === null) this.#child.send(order);
        else this.#child.stdin.write(`${JSON.stringify(order)}\n`);
      });
    } finally {
      clearTimeout(timer);
      this.#pending = null;
    }
  }

  /** The generator exits when its channel closes. Unlike a signal, this lets Node write a CPU profile. */
  stop(): Promise<void> {
    if (this.#child.connected) this.#child.disconnect();
    this.#child.stdin?.end();
    return this.#exited;
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#pending?.reject(error);
  }

  #receive(report: Report): void {
    if (report.report === 'edge') this.#pending?.onEdge?.(report.edge);
    if (report.report === 'done') this.#pending?.resolve(report.result);
    if (report.report === 'outcome') this.#pending?.resolve(report.outcome);
    if (report.report === 'failed') this.#pending?.reject(new Error(report.why));
  }
}
