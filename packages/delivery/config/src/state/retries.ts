import { backoffMs } from '../timing.ts';

export type Step = 'check' | 'activate' | 'keep' | 'withdraw';

interface Failure {
  readonly step: Step;
  readonly digest: string;
  readonly reason: string;
  readonly count: number;
  readonly retryMs: number;
}

/** The steps that have failed on stored versions, and when each may run again. */
export class Retries {
  readonly #nowMs: () => number;
  #failures: Failure[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** The time of the next retry that is not due yet. */
  get dueMs(): number {
    const nowMs = this.#nowMs();
    return Math.min(...this.#failures.map(({ retryMs }) => retryMs).filter((retryMs) => retryMs > nowMs));
  }

  /** Records a failure, and returns true unless it repeats the last one. A final failure is never retried. */
  failed(
    step: Step,
    digest: string,
    { reason, isFinal }: { readonly reason: string; readonly isFinal: boolean },
  ): boolean {
    const last = this.#find(step, digest);
    const count = last?.count ?? 0;
    this.passed(step, digest);
    const retryMs = isFinal ? Number.POSITIVE_INFINITY : this.#nowMs() + backoffMs(count);
    this.#failures.push({ step, digest, reason, count: count + 1, retryMs });
    return last?.reason !== reason;
  }

  passed(step: Step, digest: string): void {
    this.#failures = this.#failures.filter((one) => one.step !== step || one.digest !== digest);
  }

  reasonOf(step: Step, digest: string | undefined): string | null {
    return this.#find(step, digest)?.reason ?? null;
  }

  isPaused(step: Step, digest: string): boolean {
    return this.#nowMs() < (this.#find(step, digest)?.retryMs ?? Number.NEGATIVE_INFINITY);
  }

  /** Forgets the failures of all other versions. */
  retain(digests: readonly (string | undefined)[]): void {
    if (this.#failures.length > 0) this.#failures = this.#failures.filter(({ digest }) => digests.includes(digest));
  }

  #find(step: Step, digest: string | undefined): Failure | undefined {
    return this.#failures.find((one) => one.step === step && one.digest === digest);
  }
}
