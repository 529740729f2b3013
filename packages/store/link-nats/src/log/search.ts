/** The metadata of one log message: its stream sequence and the range of entries that it carries. */
export interface Peek {
  readonly sequence: number;
  readonly first: number;
  readonly last: number;
}

/** Random access to the messages of one subject. Their stream sequences increase, but may have gaps. */
export interface PeekableLog {
  tail(): Promise<Peek | null>;
  /** The first message at or after that stream sequence. */
  at(sequence: number): Promise<Peek | null>;
}

/** How many stream sequences earlier to start when the log may be out of order. */
export const doubtSequences = 256;
/** The number of probes, at 1, 2, 4, … sequences before the tail, when the tail is older than the wanted position. */
const looksBehindTail = 8;

/**
 * Returns the stream sequence at which to start reading in order to receive entry `position` and all later ones. In an
 * ordered log, that is the message that contains the entry. If no message contains it, the search starts a margin
 * before the next one.
 *
 * Messages can be duplicated and out of order if an old and a new leader published the same entries, or if a publisher
 * started over after a loss. The result may then be too early, which is harmless. A late duplicate can also make it
 * skip entries, which the reader detects as a gap.
 */
export async function findStart(log: PeekableLog, position: number): Promise<number> {
  const tail = await log.tail();
  // The log is empty, so every message that arrives will be new.
  if (tail === null) return 1;
  if (tail.last === position - 1) return tail.sequence + 1;
  const bounds = await gallop(log, tail, position);
  if (bounds === 'none') return tail.sequence + 1;
  if (typeof bounds === 'number') return bounds;
  const found = await bisect(log, position, bounds);
  return found.first > position ? Math.max(1, found.sequence - doubtSequences) : found.sequence;
}

interface Bounds {
  /** A message that ends before the position. */
  readonly low: Peek;
  /** A message that reaches the position. It is the first message at or after `bound`. */
  readonly high: Peek;
  readonly bound: number;
}

/**
 * Searches backward from the tail in doubling steps until a message ends before the position. Most readers resume near
 * the tail.
 */
async function gallop(log: PeekableLog, tail: Peek, position: number): Promise<Bounds | number | 'none'> {
  let high: { peek: Peek; bound: number } | null = tail.last >= position ? { peek: tail, bound: tail.sequence } : null;
  for (let step = 1, looks = 0; ; step *= 2, looks++) {
    // The tail and the messages probed before it are all older than the wanted position.
    if (high === null && looks === looksBehindTail) return 'none';
    const sequence = Math.max(1, tail.sequence - step);
    const peek = await log.at(sequence);
    if (peek !== null && peek.last >= position) high = { peek, bound: sequence };
    else if (peek !== null && high !== null) return { low: peek, high: high.peek, bound: high.bound };
    if (sequence === 1) return high === null ? 'none' : high.peek.sequence;
  }
}

async function bisect(log: PeekableLog, position: number, { low, high, bound }: Bounds): Promise<Peek> {
  let [below, above, aboveFrom] = [low.sequence, high, bound];
  while (aboveFrom - below > 1) {
    const middle = below + Math.floor((aboveFrom - below) / 2);
    const peek = await log.at(middle);
    // The log was trimmed during the search, so stop with the best message found so far.
    if (peek === null) break;
    if (peek.last >= position) {
      above = peek;
      aboveFrom = middle;
    } else {
      below = Math.max(middle, peek.sequence);
    }
  }
  return above;
}
