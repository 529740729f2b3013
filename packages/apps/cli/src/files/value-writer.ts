import { bytesIn, type ValueChange } from '@skerry/protocol';
import { isTypedError } from '../base/typed-error.ts';
import type { ReadOptions, WriteOptions } from '../cluster/call-options.ts';
import type { ClientSession } from '../cluster/client-session.ts';
import type { Change } from '../types/change.ts';
import { StepwiseWriter, type ValueWrite, type WriteEnd } from './stepwise-write.ts';

/** The options shared by all calls of one import or restore. */
export type ApplyOptions = ReadOptions & WriteOptions;

/** Runs a write that needs cluster version 0.7. It may repeat the write while a new region finalizes. */
type Attempt = <Result>(write: () => Promise<Result>) => Promise<Result>;

/** What a node adds to the size of each element of a set, and its fixed limits of other types. */
const elementOverheadBytes = 16;
const siblingsMax = 16;
const documentOperationsMax = 100_000;

/** Writes the values of the merging types for an import or a restore, each whole or not at all (I33). */
export class ValueWriter {
  readonly #session: ClientSession;
  readonly #call: ApplyOptions;
  readonly #attempt: Attempt;
  readonly #stepwise: StepwiseWriter;
  /** True without a quorum, and once the cluster has turned out to be below version 0.7. */
  #prefersSteps: boolean;

  constructor(session: ClientSession, call: ApplyOptions, attempt: Attempt = (write) => write()) {
    this.#session = session;
    this.#call = call;
    this.#attempt = attempt;
    this.#stepwise = new StepwiseWriter(session, call);
    this.#prefersSteps = !call.consistent;
  }

  /** True if values within the limits are written as single updates. */
  get isStepwise(): boolean {
    return this.#prefersSteps;
  }

  async write(write: ValueWrite): Promise<WriteEnd> {
    const converted = await Promise.all(write.changes.map((change) => valueChangeOf(write, change)));
    const changes = converted.filter((change) => change !== null);
    const fitsSteps = this.#fitsSteps(write, changes);
    if (this.#prefersSteps && fitsSteps) return this.#stepwise.write(write);
    try {
      return await this.#attempt(() => this.#writeWhole(write, changes));
    } catch (error) {
      if (!fitsSteps || !isTypedError(error) || error.code !== 'UPGRADE_FIRST') throw error;
      this.#prefersSteps = true;
      return this.#stepwise.write(write);
    }
  }

  async #writeWhole({ key, mode, expiresAtMs }: ValueWrite, changes: readonly ValueChange[]): Promise<WriteEnd> {
    const { db, checkOrigin } = this.#session;
    const { consistent: _, w: __, ...call } = this.#call;
    const options = { ...call, mode, ...(expiresAtMs !== undefined && { expiresAtMs }) };
    const { value: ___, ...result } = checkOrigin(await db.restore(key, changes, options));
    return { ...result, view: null };
  }

  /** False if a limit would stop single updates halfway, or make them evict each other. */
  #fitsSteps({ base }: ValueWrite, changes: readonly ValueChange[]): boolean {
    // Between two updates, a client could take the unit that creates a sold-out bounded counter.
    if (base === null && changes.some((one) => one.type === 'boundedCounter' && one.action === 'take')) return false;
    const { valueBytesMax = Number.POSITIVE_INFINITY } = this.#session.db.limits ?? {};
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
