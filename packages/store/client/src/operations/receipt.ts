import { interruptible } from '@skerry/base';
import { signalOf } from '../answers.ts';
import type { ReceiptStatus, ReceiptWaitOptions } from '../types.ts';
import { callNames, signalNames, waitNames } from '../option-names.ts';
import { checkOptions } from '../unknown-options.ts';

/** A handle for tracking a quorum-less write, created by `db.receipt()`. */
export class Receipt {
  /** The receipt as a string. */
  readonly text: string;
  readonly #ask: (wait: boolean, options: ReceiptWaitOptions) => Promise<ReceiptStatus>;

  constructor(text: string, ask: (wait: boolean, options: ReceiptWaitOptions) => Promise<ReceiptStatus>) {
    this.text = text;
    this.#ask = ask;
  }

  /** Returns the current state of the write. */
  async state(options: Omit<ReceiptWaitOptions, 'regions'> = {}): Promise<ReceiptStatus> {
    checkOptions('receipt.state()', options, waitNames);
    return this.#ask(false, { ...options, regions: 1 });
  }

  /**
   * Waits until a quorum has decided the write, so that its state is no longer `accepted`. With `regions`, it also waits
   * until that many regions have the write.
   */
  async wait(options: ReceiptWaitOptions = {}): Promise<ReceiptStatus> {
    checkOptions('receipt.wait()', options, callNames);
    return this.#ask(true, options);
  }

  /** Yields the current state and, if that is `accepted`, the final state once it is known. Like a watch, it ignores the client's timeout. */
  changes(options: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<ReceiptStatus, void, undefined> {
    return interruptible(options, (own) => this.#changes(own));
  }

  async *#changes(options: ReceiptWaitOptions): AsyncGenerator<ReceiptStatus, void, undefined> {
    checkOptions('receipt.changes()', options, signalNames);
    const first = await this.#ask(false, { blocking: true, ...signalOf(options) });
    yield first;
    if (first.state === 'accepted') yield await this.#ask(true, { blocking: true, ...options });
  }
}
