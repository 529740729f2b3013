import { bytesIn, type ValueChange } from '@skerry/protocol';
import type { ReadOptions, WriteOptions } from '../../shared/cluster/call-options.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import type { Change } from './change.ts';
import { StepwiseWriter, type ValueWrite, type WriteEnd } from './stepwise-write.ts';

/** The options shared by all calls of one import or restore. */
export type ApplyOptions = ReadOptions & WriteOptions;

/** What a node adds to the size of each element of a set, and its fixed limits of other types. */
const elementOverheadBytes = 16;
const siblingsMax = 16;
const documentOperationsMax = 100_000;

/** Writes the values of the merging types for an import or a restore, each whole or not at all (I33). */
export class ValueWriter {
  readonly #invocation: ClientInvocation;
  readonly #call: ApplyOptions;
  readonly #stepwise: StepwiseWriter;

  constructor(invocation: ClientInvocation, call: ApplyOptions) {
    this.#invocation = invocation;
    this.#call = call;
    this.#stepwise = new StepwiseWriter(invocation, call);
  }

  async write(write: ValueWrite): Promise<WriteEnd> {
    const converted = await Promise.all(write.changes.map((change) => valueChangeOf(write, change)));
    const changes = converted.filter((change) => change !== null);
    // A whole value needs a quorum, and single updates do not.
    if (!this.#call.consistent && this.#fitsSteps(write, changes)) return this.#stepwise.write(write);
    return this.#writeWhole(write, changes);
  }

  async #writeWhole({ key, mode, expiresAtMs }: ValueWrite, changes: readonly ValueChange[]): Promise<WriteEnd> {
    const { db, checkOrigin } = this.#invocation;
    const { consistent: _, w: __, ...call } = this.#call;
    const options = { ...call, mode, ...(expiresAtMs !== undefined && { expiresAtMs }) };
    const { value: ___, ...result } = checkOrigin(await db.restore(key, changes, options));
    return { ...result, view: null };
  }

  /** False if a limit would stop single updates halfway, or make them evict each other. */
  #fitsSteps({ base }: ValueWrite, changes: readonly ValueChange[]): boolean {
    // Between two updates, a client could take the unit that creates a sold-out bounded counter.
    if (base === null && changes.some((one) => one.type === 'boundedCounter' && one.action === 'take')) return false;
    const { valueBytesMax = Number.POSITIVE_INFINITY } = this.#invocation.db.limits ?? {};
    const additions = changes.filter((change) => !('action' in change) || change.action !== 'remove');
    if (additions[0]?.type === 'multiRegister' && additions.length > siblingsMax) return false;
    if (additions[0]?.type === 'document' && additions[0].operations > documentOperationsMax) return false;
    const overheadBytes = additions[0]?.type === 'set' ? elementOverheadBytes : 0;
    const sizeOf = (all: readonly Uint8Array[]): number =>
      all.reduce((sum, { length }) => sum + length + overheadBytes, 0);
    const removedBytes = sizeOf(changes.flatMap(bytesIn)) - sizeOf(additions.flatMap(bytesIn));
    const keptBytes = base?.type === 'set' ? sizeOf(base.elements) - removedBytes : 0;
    return additions.length === 0 || keptBytes + sizeOf(additions.flatMap(bytesIn)) <= valueBytesMax;
  }
}

/** Most changes differ from those of the protocol only in their amount, which is a `bigint`. */
async function valueChangeOf({ type, base }: ValueWrite, change: Change): Promise<ValueChange | null> {
  if (type.toValueChange !== undefined) return type.toValueChange(change, base);
  return ('amount' in change ? { ...change, amount: Number(change.amount) } : change) as ValueChange;
}
