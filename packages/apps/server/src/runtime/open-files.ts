import { DescriptorBudget, openFilesLimit } from '@skerry/sockets';
import type { Logger } from 'pino';
import type { Warning } from '@skerry/node';

/** A refusal is shown in the status for this long, and logged at most this often. */
const warnedMs = 60_000;

/** The node's budget of file descriptors, and the warning that it has run out. */
export class OpenFiles {
  readonly budget: DescriptorBudget;
  readonly #node: string;
  #refusedMs = Number.NEGATIVE_INFINITY;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(node: string, log: Pick<Logger, 'warn'>) {
    this.#node = node;
    this.budget = new DescriptorBudget(openFilesLimit(), () => {
      this.#refusedMs = performance.now();
      if (this.#refusedMs - this.#loggedMs < warnedMs) return;
      this.#loggedMs = this.#refusedMs;
      for (const { what, todo } of this.warnings()) log.warn(`${what} ${todo}`);
    });
  }

  warnings(): Warning[] {
    if (performance.now() - this.#refusedMs >= warnedMs) return [];
    return [
      {
        what: `Node ${this.#node} has refused connections in the last minute, because clients used their whole share of its ${this.budget.limit} open files.`,
        todo: 'If that continues, raise the hard limit (ulimit -n, or LimitNOFILE in systemd) and restart the node, or add nodes.',
      },
    ];
  }
}
