import type { Answer, ClientRequest, FrontEndCaller, OverLimit } from '@skerry/api';
import { assert } from '@skerry/base';
import { ConsulError, errorOf, noLeader, undecided } from './errors.ts';

type Operation = ClientRequest['operation'];
type AnswerOf<Kind> = Extract<Answer, { readonly kind: Kind }>;

/** A Consul client sends no deadline. It disconnects when it gives up. */
const timeoutMs = Number.POSITIVE_INFINITY;

/** Counts the blocking queries of each access token, so that one token cannot use up the limit of another. */
export class BlockingQueries {
  readonly #counts = new Map<string, number>();
  readonly #countMax: () => number;

  constructor(countMax: () => number) {
    this.#countMax = countMax;
  }

  enter(owner: string): void {
    const count = this.#counts.get(owner) ?? 0;
    if (count >= this.#countMax())
      throw new ConsulError(429, `Too many blocking queries (${count}); retry later, or raise clientLimits.watchesMax`);
    this.#counts.set(owner, count + 1);
  }

  leave(owner: string): void {
    const count = (this.#counts.get(owner) ?? 0) - 1;
    if (count > 0) this.#counts.set(owner, count);
    else this.#counts.delete(owner);
  }
}

/** Makes the calls of one HTTP request to the node, one at a time. Errors and timeouts reject with a {@link ConsulError}. */
export class NodeCalls {
  #caller: FrontEndCaller;
  readonly #blocking: BlockingQueries;
  readonly #owner: string;
  #isAbandoned = false;
  #interrupt: (() => void) | null = null;

  constructor(caller: FrontEndCaller, blocking: BlockingQueries, owner: string) {
    this.#caller = caller;
    this.#blocking = blocking;
    this.#owner = owner;
  }

  /** Sets what happens to the request's further calls if they exceed the rate limit. */
  whenLimited(action: OverLimit): void {
    this.#caller = this.#caller.whenLimited(action);
  }

  /** `kind` is that of the expected response. */
  async read<Kind extends Answer['kind']>(kind: Kind, operation: Operation): Promise<AnswerOf<Kind>> {
    return expect(kind, await this.#until(operation, { timeoutMs, waitMs: null }, () => true));
  }

  /** As in Consul, a write continues when its client disconnects. */
  async write<Kind extends Answer['kind']>(kind: Kind, operation: Operation): Promise<AnswerOf<Kind>> {
    return expect(kind, await this.#send(operation));
  }

  /** Renews or revokes a lease. Resolves to false if it does not exist. */
  async writeLease(operation: Operation): Promise<boolean> {
    const answer = await this.#send(operation);
    if (answer.kind === 'error' && answer.code === 'LEASE_NOT_FOUND') return false;
    return expect('lease', answer).outcome === 'applied';
  }

  /** Keeps a call open until `isAwaited` accepts a response, or the wait ends. */
  async block(operation: Operation, waitMs: number, isAwaited: (answer: Answer) => boolean): Promise<void> {
    this.#blocking.enter(this.#owner);
    try {
      // Consul adds up to a sixteenth, which keeps the queries of many clients from ending together.
      const answer = await this.#until(
        operation,
        { timeoutMs: null, waitMs: waitMs * (1 + Math.random() / 16) },
        isAwaited,
      );
      // A node that shuts down ends the wait early. A lock holder would take an error for the loss of its lock.
      if (answer?.kind === 'error' && answer.code !== 'STOPPING') throw errorOf(answer);
    } finally {
      this.#blocking.leave(this.#owner);
    }
  }

  /** The client has disconnected. */
  abandon(): void {
    this.#isAbandoned = true;
    this.#interrupt?.();
  }

  #send(operation: Operation): Promise<Answer> {
    return new Promise((onAnswer) => void this.#caller.call(operation, timeoutMs, { onAnswer }));
  }

  /** Resolves to the first error or awaited response, or to null when the wait ends. */
  #until(
    operation: Operation,
    limits: { readonly timeoutMs: number | null; readonly waitMs: number | null },
    isAwaited: (answer: Answer) => boolean,
  ): Promise<Answer | null> {
    const aborted: Answer = { kind: 'error', code: 'ABORTED', detail: '' };
    if (this.#isAbandoned) return Promise.resolve(aborted);
    return new Promise((resolve) => {
      const end = (answer: Answer | null): void => {
        clearTimeout(timer);
        call.cancel();
        this.#interrupt = null;
        resolve(answer);
      };
      const call = this.#caller.call(operation, limits.timeoutMs, {
        onAnswer: (answer) => {
          if (answer.kind === 'error' || isAwaited(answer)) end(answer);
        },
      });
      const timer = limits.waitMs === null ? undefined : setTimeout(end, limits.waitMs, null);
      this.#interrupt = () => end(aborted);
    });
  }
}

function expect<Kind extends Answer['kind']>(kind: Kind, answer: Answer | null): AnswerOf<Kind> {
  if (answer?.kind === 'error') throw errorOf(answer);
  assert(answer?.kind === kind, `the node responds with ${kind}`, { kind: answer?.kind ?? null });
  if ('outcome' in answer && answer.outcome === 'undecided') throw undecided();
  if ('timeout' in answer && answer.timeout) throw noLeader();
  return answer as AnswerOf<Kind>;
}
