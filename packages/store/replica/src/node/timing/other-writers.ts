import type { PartitionId } from '@skerry/base';

interface Context {
  readonly now: { readonly monoMs: number };
  readonly slices: { readonly roots: number };
}

/**
 * Tracks when this node last applied consistent writes of other nodes' clients. Admission control must not let this
 * node's own clients delay those writes.
 */
export class OtherWriters {
  readonly #context: Context;
  /** Indexed by initial partition. */
  readonly #appliedMs: number[] = [];
  #latestMs = Number.NEGATIVE_INFINITY;

  constructor(context: Context) {
    this.#context = context;
  }

  recordWrite(partition: PartitionId): void {
    const { now, slices } = this.#context;
    this.#appliedMs[partition % slices.roots] = this.#latestMs = now.monoMs;
  }

  /** `partition` is an initial partition, or null for any. */
  msSince(partition: number | null): number {
    const appliedMs = partition === null ? this.#latestMs : this.#appliedMs[partition];
    return this.#context.now.monoMs - (appliedMs ?? Number.NEGATIVE_INFINITY);
  }
}
