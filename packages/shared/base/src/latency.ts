/** The upper bounds of the histogram buckets. */
const boundsMs: readonly number[] = [0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 30_000];

/** A latency histogram with fixed buckets. Recording an observation is very cheap. */
export class Latency {
  /** The count per bucket. The last bucket holds the observations above all bounds. */
  readonly #counts: number[] = Array.from({ length: boundsMs.length + 1 }, () => 0);
  #sumMs = 0;

  observe(ms: number): void {
    let index = 0;
    while (index < boundsMs.length && ms > (boundsMs[index] as number)) index++;
    this.#counts[index] = (this.#counts[index] as number) + 1;
    this.#sumMs += ms;
  }

  /** Returns the histogram in Prometheus form: cumulative counts per upper bound, with times in seconds. */
  read(): { readonly upTo: readonly (readonly [bound: string, count: number])[]; readonly sumSeconds: number } {
    let count = 0;
    const upTo = this.#counts.map((own, index) => {
      const bound = boundsMs[index];
      return [bound === undefined ? '+Inf' : String(bound / 1_000), (count += own)] as const;
    });
    return { upTo, sumSeconds: this.#sumMs / 1_000 };
  }
}

/** One {@link Latency} for each value of a label. */
export class Latencies {
  readonly #byLabel = new Map<string, Latency>();

  observe(label: string, ms: number): void {
    let latency = this.#byLabel.get(label);
    if (latency === undefined) this.#byLabel.set(label, (latency = new Latency()));
    latency.observe(ms);
  }

  entries(): Iterable<readonly [string, Latency]> {
    return this.#byLabel;
  }
}
