import type { NodeId } from '@skerry/base';
import type { Answer, ClientRequest } from '@skerry/replica';
import type { EventQueue, Machine } from '@skerry/testing/internal';

/** A node waits for its peers until this long after its start, and for at most this share of a write's timeout. */
const waitMsMax = 500;
const waitShareMax = 1 / 4;

/** A process that runs on an older copy of its disk. */
interface Process {
  readonly startMs: number;
  /** When a member first reported the dots that the node has issued, or infinity until then. */
  heardMs: number;
}

/**
 * Finds the quorum-less writes that a node with an older disk had to accept before any member had responded to it. Such
 * a write can reuse a dot. It is then lost, and its receipt describes the earlier write (docs/lost-disks.md). A write
 * does not count if a longer wait, within the node's limits, would have brought a response.
 */
export class BlindWrites {
  readonly #queue: EventQueue;
  readonly #members: ReadonlySet<NodeId>;
  /** The processes, by their labels. */
  readonly #processes: Map<string, Process> = new Map();
  /** The first attempt of each write at each older disk. A retry receives the receipt of that attempt. */
  readonly #attempts: Map<string, { readonly process: Process; readonly waitEndMs: number }> = new Map();
  readonly #receipts: Set<string> = new Set();

  constructor(queue: EventQueue, members: ReadonlySet<NodeId>) {
    this.#queue = queue;
    this.#members = members;
  }

  started(machine: Machine): void {
    if (!machine.hasOlderDisk || machine.core === null) return;
    const process: Process = { startMs: this.#queue.nowMs, heardMs: Infinity };
    this.#processes.set(machine.label, process);
    const { loop } = machine;
    const receive = loop.receive.bind(loop);
    loop.receive = (from, messages) => {
      if (this.#members.has(from) && messages.some(({ kind }) => kind === 'lastDots'))
        process.heardMs = Math.min(process.heardMs, this.#queue.nowMs);
      receive(from, messages);
    };
  }

  received(machine: Machine, request: ClientRequest): void {
    const process = machine.hasOlderDisk ? this.#processes.get(machine.label) : undefined;
    if (process === undefined || request.id === undefined || this.#attempts.has(nameOf(machine, request))) return;
    const { nowMs } = this.#queue;
    const limitMs = Math.min(process.startMs + waitMsMax, nowMs + (request.timeoutMs ?? Infinity) * waitShareMax);
    this.#attempts.set(nameOf(machine, request), { process, waitEndMs: Math.max(nowMs, limitMs) });
  }

  answered(machine: Machine, request: ClientRequest, { answer, label }: { answer: Answer; label: string }): void {
    if (!machine.hasOlderDisk || answer.kind !== 'key' || answer.receipt === undefined) return;
    const attempt = this.#attempts.get(nameOf(machine, request));
    if (attempt !== undefined && attempt.waitEndMs <= Math.min(this.#queue.nowMs, attempt.process.heardMs))
      this.#receipts.add(`${label} ${answer.receipt}`);
  }

  /** Whether the process `label` gave out `receipt` for such a write. */
  has(label: string, receipt: string): boolean {
    return this.#receipts.has(`${label} ${receipt}`);
  }
}

function nameOf({ name, incarnation }: Machine, { id }: ClientRequest): string {
  return `${name}#${incarnation} ${id?.client}:${id?.sequence}`;
}
