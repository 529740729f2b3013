export const prefix = 'fleet/';
export const keyCount = 100;
const valueBytes = 256;

/** The initial values have the sequence number 0, and each later write has the next one. */
export function valueOf(sequence: number): string {
  return String(sequence).padEnd(valueBytes);
}

/** One application process with one connection. */
export interface Instance {
  close(): void | Promise<void>;
}

/** Resolves once the instance has loaded the prefix and watches it, or has failed. It prefers the first of `urls`. */
export type Join = (urls: readonly string[], tally: Tally) => Promise<Instance>;

/** What all instances together have seen. */
export class Tally {
  /** By sequence number. */
  readonly #receivers: number[] = [];
  readonly #problems = new Map<string, number>();

  get problems(): string[] {
    return [...this.#problems].map(([text, count]) => `${count} times: ${text}`);
  }

  receiversOf(sequence: number): number {
    return this.#receivers[sequence] ?? 0;
  }

  fail(text: string): void {
    this.#problems.set(text, (this.#problems.get(text) ?? 0) + 1);
  }

  loaded(count: number): void {
    if (count !== keyCount) this.fail(`an instance loaded ${count} of ${keyCount} values`);
  }

  /** Returns the listener for the events of one instance, which must get every write once and in order. */
  watcher(): (value: string) => void {
    let last = 0;
    return (value) => {
      const sequence = Number(value);
      if (sequence !== last + 1) this.fail(`an instance got write ${sequence} after write ${last}`);
      last = sequence;
      this.#receivers[sequence] = this.receiversOf(sequence) + 1;
    };
  }
}
