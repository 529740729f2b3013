import { partitionOf, type Operation } from '@skerry/protocol';
import type { ClientRequest, NodeAnswer, RequestHandle } from '@skerry/replica';
import { anyone } from '../callers/table.ts';
import { overloadError } from '../requests/admission-stage.ts';
import { RequestSource } from '../requests/open-request.ts';
import { OpenRequests } from '../requests/requests.ts';

const partitionCount = 2;
export const keyIn = (partition: number): string =>
  ['a', 'b', 'c', 'd'].find((key) => partitionOf(key, 2) === partition)!;
export const set = (key = keyIn(0), consistent = true): Operation => ({
  kind: 'set',
  key,
  value: new Uint8Array(),
  consistent,
});
const applied: NodeAnswer = { kind: 'key', valid: true, timeout: false, value: null, version: '1', outcome: 'applied' };

/** A node in virtual time. Its replica completes `perMs` requests per millisecond in order, each at least `baseMs` after its start. */
export class Node {
  nowMs = 0;
  perMs = 2;
  baseMs = 2;
  /** Clients of other nodes write to this partition. */
  sharedPartition = -1;
  answer: NodeAnswer = applied;
  isStuck: (request: ClientRequest) => boolean = () => false;
  readonly started: ClientRequest[] = [];
  readonly requests: OpenRequests;
  readonly #working: { readonly handle: RequestHandle; readonly sinceMs: number }[] = [];
  #timers: { readonly dueMs: number; readonly run: () => void }[] = [];

  constructor() {
    const request = (handle: RequestHandle, started: ClientRequest): void => {
      this.started.push(started);
      if (!this.isStuck(started)) this.#working.push({ handle, sinceMs: this.nowMs });
    };
    const later = (delayMs: number, run: () => void): void =>
      void this.#timers.push({ dueMs: this.nowMs + delayMs, run });
    const msSinceOtherWriter = (partition: number | null) => (partition === this.sharedPartition ? 0 : Infinity);
    const target = { request, cancel: () => {}, watchReady: () => {}, msSinceOtherWriter };
    this.requests = new OpenRequests(target, { partitionCount, nowMs: () => this.nowMs, schedule: later });
  }

  get timerCount(): number {
    return this.#timers.length;
  }

  run(ms: number, eachMs: () => void = () => {}): void {
    for (let left = ms; left > 0; left--) {
      this.nowMs++;
      eachMs();
      const ready = this.#working.slice(0, this.perMs).filter(({ sinceMs }) => sinceMs + this.baseMs <= this.nowMs);
      this.requests.deliver(
        this.#working.splice(0, ready.length).map(({ handle }) => ({ handle, answer: this.answer })),
      );
      const due = this.#timers.filter(({ dueMs }) => dueMs <= this.nowMs);
      this.#timers = this.#timers.filter(({ dueMs }) => dueMs > this.nowMs);
      for (const { run } of due) run();
    }
  }
}

/** A connection that ignores its credit. */
export class Client {
  readonly source: RequestSource = new RequestSource(this, anyone);
  readonly latenciesMs: number[] = [];
  rejected = 0;
  credit: number | null = null;
  readonly #node: Node;
  readonly #sentMs: number[] = [];

  constructor(node: Node) {
    this.#node = node;
  }

  send(count: number, timeoutMs: number | null = null, operation: Operation = set()): void {
    const { nowMs, requests } = this.#node;
    for (let left = count; left > 0; left--)
      requests.submit(
        this.source,
        { kind: 'request', requestId: this.#sentMs.push(nowMs) - 1, operation, timeoutMs },
        nowMs,
      );
  }

  /** Sends blocking requests until `count` are open. */
  keepOpen(count: number): void {
    this.send(count - this.source.open.size);
  }

  onAnswer(tag: number, answer: NodeAnswer): void {
    if (answer === overloadError) this.rejected++;
    else this.latenciesMs.push(this.#node.nowMs - this.#sentMs[tag]!);
  }

  onCredit(_queue: number, requests: number): void {
    this.credit = requests;
  }
}
