import { continuesLock, type ClientRequest } from '@skerry/api';
import type { NodeContext } from '../node/node-context.ts';
import type { Refusal } from '../node/refusals.ts';
import type { Replica } from '../replica.ts';
import { plainOutcomeBytes } from '../global/retention.ts';
import { isAtLeast } from '../state/upgrades/cluster-version.ts';

/** About the size of a result without its values. */
const resultBytes = 300;
/** Once half of the budget is used, a token may add one of this many parts of it through each node, in each retention. */
const partsPerBudget = 64;

/** The size of the stored results of writes with an idempotency key, regional and global ones. */
export function keyedOutcomeBytes(replicas: readonly Replica[]): number {
  const all = replicas.reduce(
    (sum, { state }) => sum + state.idempotency.bytes + state.values.global.outcomes.bytes,
    0,
  );
  return all - plainOutcomeBytes(replicas);
}

/** Limits the outcomes that a node's partitions store for retries. None is dropped early, because a retry would then be applied again. */
export class OutcomeBudgets {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly Replica[];
  /** What each token has added through this node while half of the budget was used, and until when that is stored. */
  readonly #usage: Map<string, { bytes: number; readonly untilMs: number }> = new Map();

  constructor(nodeContext: NodeContext, replicas: readonly Replica[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
  }

  /** Only a decision tells whether an earlier attempt takes effect, so a retry may exceed the limit, and a `resolve` has none. */
  refusalOfGlobalWrite(request: ClientRequest): Refusal | null {
    const { operation, id } = request;
    if (operation.kind === 'resolve' || continuesLock(operation)) return null;
    if (id?.idempotency !== undefined) return this.refusalOfKeyedWrite(request);
    const { globalOutcomeBytesMax } = this.#nodeContext.options.limits;
    // Below cluster version 0.9, these outcomes count with the others.
    if (!isAtLeast(this.#nodeContext.versions.cluster, 9))
      return this.#refusalOfKeyedBytes(keyedOutcomeBytes(this.#replicas), request);
    const bytes = plainOutcomeBytes(this.#replicas);
    if (bytes < (id?.retry === true ? 2 : 1) * globalOutcomeBytesMax) return null;
    const detail = `the outcomes of the global writes of the last minutes take ${bytes} bytes; write less often, or raise limits.globalOutcomeBytesMax (${globalOutcomeBytesMax})`;
    return { code: 'OUTCOMES_FULL', detail };
  }

  refusalOfKeyedWrite(request: ClientRequest): Refusal | null {
    const { idempotencyBytesMax } = this.#nodeContext.options.limits;
    const bytes = keyedOutcomeBytes(this.#replicas);
    const isShared = 2 * bytes < idempotencyBytesMax || !isAtLeast(this.#nodeContext.versions.cluster, 9);
    const usedBytes = isShared ? 0 : this.#charge(request, resultBytes);
    if (usedBytes <= resultBytes + idempotencyBytesMax / partsPerBudget)
      return this.#refusalOfKeyedBytes(bytes, request);
    const detail = `the results of writes with an Idempotency-Key take more than half of limits.idempotencyBytesMax (${idempotencyBytesMax}), and this token has used its share of the rest; raise the limit`;
    return { code: 'OUTCOMES_FULL', detail };
  }

  /** Call it with the size of the values in the result of a write with an idempotency key. */
  recordValues(request: ClientRequest, bytes: number): void {
    if (this.#usage.has(request.author ?? '')) this.#charge(request, bytes);
  }

  #refusalOfKeyedBytes(bytes: number, { id }: ClientRequest): Refusal | null {
    const { idempotencyBytesMax } = this.#nodeContext.options.limits;
    if (bytes < (id?.retry === true ? 2 : 1) * idempotencyBytesMax) return null;
    // A node of 0.8 may have forwarded the request, and does not know the newer code.
    const code = isAtLeast(this.#nodeContext.versions.cluster, 9) ? 'OUTCOMES_FULL' : 'OVERLOADED';
    const detail = `the stored results of writes with an Idempotency-Key take ${bytes} bytes; retry when some have expired, or raise limits.idempotencyBytesMax (${idempotencyBytesMax})`;
    return { code, detail };
  }

  /** Returns the token's usage. Without access control, callers cannot be told apart, and have none. */
  #charge({ author, id }: ClientRequest, bytes: number): number {
    const { monoMs } = this.#nodeContext.now;
    if (author === undefined) return 0;
    for (const [name, { untilMs }] of this.#usage) {
      if (untilMs > monoMs) break;
      this.#usage.delete(name);
    }
    const usage = this.#usage.get(author) ?? { bytes: 0, untilMs: monoMs + (id?.idempotency?.keepMs ?? 0) };
    this.#usage.set(author, usage);
    return (usage.bytes += bytes);
  }
}
