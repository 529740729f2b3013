import type { CallRequest } from '../dispatch/call-entry.ts';
import { CallOrder, Turn, type Keys } from '../dispatch/call-order.ts';
import { isLocal, isReadingTxn, keysOfCall } from '../dispatch/traits.ts';
import type { Host } from '../host.ts';

/** The writes of a client that have not ended. Its later calls on their keys wait for them, and so does `close()`. */
export class OpenWrites {
  /** True once the client has begun to close. */
  isFinishing = false;
  readonly #host: Host;
  readonly #order = new CallOrder();
  #count = 0;
  #finishing: Promise<void> | null = null;
  #onFinished: (() => void) | null = null;

  constructor(host: Host) {
    this.#host = host;
  }

  /** The turn of a new request, or null if it needs none. `isSplit` means that the client does not know the partition of a key. */
  turnOf(request: CallRequest, isSplit: boolean): Turn | null {
    const { operation, stepOf, write, others } = request;
    if (stepOf !== undefined) return stepOf.turn?.isHeld === true ? follower(stepOf.turn) : null;
    const keys = isLocal(operation) ? null : keysOfCall(operation);
    if (keys === null) return null;
    // A global write follows the client's earlier writes, but delays no later call, because it waits for other regions.
    if (!write || request.isGlobal === true || isReadingTxn(operation)) return this.#order.read(keys);
    return this.#order.write(keys, others !== null || (isSplit && new Set(keys).size > 1));
  }

  /** The turn of a consistent write that takes several requests. */
  turnOfSteps(keys: Keys): Turn {
    return this.#order.write(keys, true);
  }

  begin(): void {
    this.#count++;
  }

  end(): void {
    if (--this.#count === 0) this.#onFinished?.();
  }

  /** Resolves when all writes have ended, or after `timeoutMs`. Returns null if there is nothing to wait for. */
  finish(timeoutMs: number): Promise<void> | null {
    this.isFinishing = true;
    if (timeoutMs === 0) this.#onFinished?.();
    if (this.#count === 0 || timeoutMs === 0) return null;
    return (this.#finishing ??= new Promise((resolve) => {
      const cancel = this.#host.setTimer(timeoutMs, resolve);
      this.#onFinished = () => {
        cancel();
        resolve();
      };
    }));
  }
}

/** True for a write that `close()` waits for. Leases end with the client anyway, but their revocation frees them sooner. */
export function isAwaitedWrite({ write, operation: { kind } }: CallRequest): boolean {
  return write && kind !== 'leaseGrant' && kind !== 'leaseKeepAlive';
}

function follower(earlier: Turn): Turn {
  const turn = new Turn(0, true);
  turn.follow(earlier);
  return turn;
}
