import { messageOf } from '@skerry/base';
import type { Runtime } from '@skerry/client';
import type { Version } from '../values/version.ts';

export interface VerifyOptions {
  /** Describes how the installed version differs from the active one, or returns null. */
  readonly verify?: ((version: Version) => string | null | Promise<string | null>) | undefined;
  readonly verifyIntervalMs?: number | undefined;
}

const verifyIntervalMsDefault = 3_000;

/** Decides when the active version is compared with the installed one, and remembers the last damage. */
export class DamageWatch {
  readonly #options: VerifyOptions;
  readonly #runtime: Runtime;
  readonly #onDue: () => void;
  #last: { readonly digest: string; readonly description: string } | null = null;
  #cancel: () => void = () => {};
  #isStopped = false;
  isDue = false;

  constructor(options: VerifyOptions, runtime: Runtime, onDue: () => void) {
    this.#options = options;
    this.#runtime = runtime;
    this.#onDue = onDue;
    this.#schedule();
  }

  /** Resolves with a description of the damage, or with null. */
  async inspect(version: Version | undefined): Promise<string | null> {
    this.isDue = false;
    const description = version && (await (async () => this.#options.verify?.(version))().catch(messageOf));
    this.#schedule();
    if (version === undefined || description === null || description === undefined) return null;
    this.#last = { digest: version.digest, description };
    return description;
  }

  /** Forgets the last repair when another version is activated, so that the status no longer mentions it. */
  onActivated({ digest }: Version): void {
    if (this.#last?.digest !== digest) this.#last = null;
  }

  noteOn(digest: string | null): string | null {
    return this.#last?.digest === digest ? `repaired: ${this.#last.description}` : null;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #schedule(): void {
    const { verify, verifyIntervalMs = verifyIntervalMsDefault } = this.#options;
    if (verify === undefined || this.#isStopped) return;
    this.#cancel = this.#runtime.setTimer(verifyIntervalMs, () => {
      this.isDue = true;
      this.#onDue();
    });
  }
}
