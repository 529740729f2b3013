/*
 * Writes a value as single updates, for an import without a quorum. Readers can see a part of the value meanwhile.
 */
import { forEachLimited } from '@skerry/base';
import type { RestoreMode } from '@skerry/protocol';
import pLimit from 'p-limit';
import type { ReadOptions, WriteOptions } from '../../shared/cluster/call-options.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import { deleteKey } from './conditional-writes.ts';
import { removeIfExpired, withExpiresAt } from './deadline-writes.ts';
import type { ViewResult } from '../../shared/cluster/results.ts';
import type { Shown } from '../../shared/output/shown.ts';
import type { Change } from './change.ts';
import type { AnyType } from './type.ts';
import { isTypedError } from '../../shared/base/typed-error.ts';

/** The changes that give a key its value. */
export interface ValueWrite {
  readonly key: string;
  readonly type: AnyType;
  readonly changes: readonly Change[];
  readonly mode: RestoreMode;
  /** The value that the changes were computed from. */
  readonly base: Shown | null;
  /** Null removes the deadline, and undefined keeps it. */
  readonly expiresAtMs: number | null | undefined;
}

/** The outcome `refused` means that the key does not fit the mode. `expired` means that the deadline passed midway. */
export type WriteEnd = ViewResult | 'expired';

/**
 * The maximum number of set elements in flight in one command. Together with as many keys, it stays below a client's
 * limit on open requests.
 */
const elementsMax = 512;
const unchanged = { valid: true, timeout: false, view: null, version: null, outcome: 'applied' } as const;

export class StepwiseWriter {
  readonly #invocation: ClientInvocation;
  readonly #call: ReadOptions & WriteOptions;
  readonly #elements = pLimit(elementsMax);

  constructor(invocation: ClientInvocation, call: ReadOptions & WriteOptions) {
    this.#invocation = invocation;
    this.#call = call;
  }

  /** Every update carries the deadline, so an interruption leaves nothing permanent. */
  async write(write: ValueWrite): Promise<WriteEnd> {
    const { key, changes, mode, expiresAtMs = null } = write;
    const prepared = await this.#prepare(write);
    if (!prepared.valid) return prepared;
    const isConcurrent = changes[0]?.type === 'set' && !createsEmptySet(write);
    const result = await (isConcurrent ? this.#updateConcurrently(write) : this.#updateInOrder(write));
    if (!result.valid || expiresAtMs === null || (mode !== 'update' && changes.length === 1)) return result;
    const end = await removeIfExpired(this.#invocation, key, this.#call);
    if (end === 'timeout') return { ...result, valid: false, timeout: true };
    return end === 'expired' ? end : result;
  }

  async #prepare({ key, type, mode, expiresAtMs }: ValueWrite): Promise<ViewResult> {
    const { db, checkOrigin } = this.#invocation;
    if (mode === 'replace') return { ...(await deleteKey(this.#invocation, key, this.#call)), view: null };
    if (mode === 'update') {
      if (expiresAtMs === undefined) return unchanged;
      // The deadline changes first. If the old one passed after the read, only the difference would remain of the value.
      return { ...checkOrigin(await db.expireAt(key, expiresAtMs, this.#call)), view: null };
    }
    try {
      const current = checkOrigin(await (type.readStored ?? type.read)(db, key, this.#call));
      return current.view === null ? current : refused;
    } catch (error) {
      if (isTypedError(error) && error.code === 'WRONG_TYPE') return refused;
      throw error;
    }
  }

  async #updateInOrder(write: ValueWrite): Promise<ViewResult> {
    let result: ViewResult = unchanged;
    for (const [at, change] of write.changes.entries()) {
      result = await this.#update(write, change);
      if (!result.valid) break;
      if (at === 0 && write.mode === 'create' && (await this.#undoIfCreatedMeanwhile(write, change, result.view)))
        return refused;
    }
    return result;
  }

  /** If another client, such as a second restore, has just created the counter, the two totals would add up. */
  async #undoIfCreatedMeanwhile(write: ValueWrite, change: Change, view: Shown | null): Promise<boolean> {
    if (!('amount' in change) || view?.type !== 'counter' || view.total === change.amount) return false;
    const before = { type: change.type, total: view.total - change.amount };
    for (const back of write.type.changesTo(before, view)) await this.#update(write, back);
    return true;
  }

  /** The changes of a set concern different elements. */
  async #updateConcurrently(write: ValueWrite): Promise<ViewResult> {
    let result: ViewResult = unchanged;
    await forEachLimited(write.changes, { limit: elementsMax, signal: this.#call.signal }, async (change) => {
      if (!result.valid) return;
      const next = await this.#elements(() => this.#update(write, change));
      if (result.valid) result = next;
    });
    return result;
  }

  async #update({ key, type, expiresAtMs }: ValueWrite, change: Change): Promise<ViewResult> {
    const { db, checkOrigin } = this.#invocation;
    return checkOrigin(await type.update(db, { key, change }, withExpiresAt(this.#call, expiresAtMs ?? undefined)));
  }
}

const refused: ViewResult = { ...unchanged, valid: false, outcome: 'refused' };

/** An empty set is created by adding and removing one element, in that order. */
function createsEmptySet({ mode, changes }: ValueWrite): boolean {
  return mode !== 'update' && changes.some((change) => change.type === 'set' && change.action === 'remove');
}
