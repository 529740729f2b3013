/** A shorter span is cheaper to read again than to skip. */
const lengthMin = 16;
const spansMax = 64;

/** The most memory that one {@link QuietSpans} takes. */
export const quietSpansBytes: number = spansMax * 64;

/** The positions above `after`, up to and including `until`. */
interface Span {
  readonly after: number;
  readonly until: number;
}

/**
 * The parts of a log in which a replay found no change of some watched keys. When a node fails, thousands of watches of those keys resume
 * from before the same unrelated writes, and only the first ones have to read them. Positions are revisions or log indices.
 */
export class QuietSpans {
  /** In order, and disjoint. */
  #spans: readonly Span[] = [];

  add(after: number, until: number): void {
    if (until - after < lengthMin || this.quietUntil(after) >= until) return;
    const touching = this.#spans.filter((span) => span.until >= after && span.after <= until);
    const merged = {
      after: Math.min(after, touching[0]?.after ?? after),
      until: Math.max(until, touching.at(-1)?.until ?? until),
    };
    const spans = [...this.#spans.filter((span) => !touching.includes(span)), merged];
    this.#spans = spans.sort((a, b) => a.after - b.after).slice(-spansMax);
  }

  /** The highest position up to which no watched key is known to change after `position`. */
  quietUntil(position: number): number {
    return this.#spans.find(({ after, until }) => after <= position && position < until)?.until ?? position;
  }
}
