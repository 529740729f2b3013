/** The bounds and initial size of the window, which limits the bytes in flight. */
const windowBytesMin = 64 * 1_024;
const windowBytesStart = 128 * 1_024;
const windowBytesMax = 8 * 1_024 * 1_024;
/**
 * The default target for queueing delay: enough to keep the connection busy, without delaying its other traffic for
 * long.
 */
const queueMsDefault = 150;
/** One message should occupy the connection for at most this long. */
const pieceMs = 50;
const pieceBytesMin = 16 * 1_024;
const pieceBytesMax = 256 * 1_024;
/**
 * The target transfer time for one page of a response. It is long compared with the round trip that requests the next
 * page.
 */
const answerMs = 1_000;
const answerBytesMin = 128 * 1_024;
const answerBytesMax = 1_024 * 1_024;
/**
 * The base delay is measured again if no sample has matched it for this long, because the network path may have become
 * longer.
 */
const baseDelayTtlMs = 10_000;
/** How long the highest measured rate remains valid. */
const rateTtlMs = 4_000;
/** A message counts as lost after this multiple of its expected delivery time. */
const lossTimeoutFactor = 2;
/** The assumed base delay before the first measurement. */
const initialBaseDelayMs = 300;
/**
 * The lowest assumed rate, in bytes per millisecond (0.5 Mbit/s). It applies when too little was sent to measure the
 * rate.
 */
const rateMin = 62;

/** A message that was sent and is not yet acknowledged. */
export interface SentMessage {
  readonly bytes: number;
  readonly sentMs: number;
  /** The total bytes acknowledged when the message was sent, and the time of the last acknowledgment before it. */
  readonly deliveredBytes: number;
  readonly deliveredMs: number;
}

/**
 * The congestion window for one region. It limits the bytes in flight to the bandwidth-delay product plus a short
 * queue. Bandwidth and delay are estimated from acknowledgments, as in BBR (Cardwell et al., "BBR: congestion-based
 * congestion control", 2016). Active flows share the window equally.
 */
export class CongestionWindow {
  readonly #flows: Set<Flow> = new Set();
  #deliveredBytes = 0;
  #deliveredMs = 0;
  /** The highest delivery rates, in bytes per millisecond, of the current period and of the previous one. */
  #rates: { now: number; before: number; sinceMs: number } = { now: 0, before: 0, sinceMs: 0 };
  /** The base delay: the shortest time from sending to acknowledgment. Null until the first sample. */
  #base: { readonly delayMs: number; readonly atMs: number } | null = null;
  /** When the queue began to drain so that {@link #base} can be measured again, or null if it is not draining. */
  #drainingSinceMs: number | null = null;
  readonly #queueMs: number;

  /** `queueMs` is the target queueing delay. It must exceed the time by which the receiver delays acknowledgments. */
  constructor(queueMs: number = queueMsDefault) {
    this.#queueMs = queueMs;
  }

  newFlow(): Flow {
    return new Flow(this, this.#flows);
  }

  get #rate(): number {
    return Math.max(this.#rates.now, this.#rates.before);
  }

  /** In each round trip, the window grows by the ratio of this time to the base delay. A long path therefore needs a longer queue. */
  get #targetQueueMs(): number {
    return Math.max(this.#queueMs, (this.#base?.delayMs ?? 0) / 2);
  }

  get windowBytes(): number {
    if (this.#base === null) return windowBytesStart;
    const windowMs = this.#base.delayMs + (this.#drainingSinceMs === null ? this.#targetQueueMs : 0);
    return clamp(this.#rate * windowMs, windowBytesMin, windowBytesMax);
  }

  /** The recommended size of one message. */
  get pieceBytes(): number {
    return this.#base === null ? windowBytesStart / 2 : this.partBytes;
  }

  /** The size of the parts of a larger message. They are small until the rate is known. */
  get partBytes(): number {
    return Math.floor(clamp(this.#rate * pieceMs, pieceBytesMin, pieceBytesMax));
  }

  /** The recommended size of one page of a response whose pages are requested one at a time. */
  get answerBytes(): number {
    return clamp(this.#rate * answerMs, answerBytesMin, answerBytesMax);
  }

  /** The time after which an unacknowledged message counts as lost. */
  get lossTimeoutMs(): number {
    let bytes = 0;
    for (const flow of this.#flows) bytes += flow.bytes;
    return (
      lossTimeoutFactor *
      ((this.#base?.delayMs ?? initialBaseDelayMs) + this.#queueMs + bytes / Math.max(rateMin, this.#rate))
    );
  }

  recordSend(bytes: number, nowMs: number): SentMessage {
    // Exclude idle time from the delivery rate.
    if (this.#flows.size === 0) this.#deliveredMs = nowMs;
    return { bytes, sentMs: nowMs, deliveredBytes: this.#deliveredBytes, deliveredMs: this.#deliveredMs };
  }

  /**
   * Records an acknowledgment. `isFull` means that the window limited the sender, so the sample measures the
   * connection's capacity instead of a low sending rate.
   */
  recordAck(message: SentMessage, isFull: boolean, nowMs: number): void {
    const delayMs = Math.max(1, nowMs - message.sentMs);
    this.#deliveredBytes += message.bytes;
    this.#deliveredMs = nowMs;
    this.#measureBase(message, delayMs, nowMs);
    const rate = (this.#deliveredBytes - message.deliveredBytes) / Math.max(1, nowMs - message.deliveredMs);
    if (isFull && nowMs - this.#rates.sinceMs > rateTtlMs)
      this.#rates = { now: 0, before: this.#rates.now, sinceMs: nowMs };
    this.#rates.now = Math.max(this.#rates.now, rate);
  }

  #measureBase({ sentMs }: SentMessage, delayMs: number, nowMs: number): void {
    const base = this.#base;
    const isDrained = this.#drainingSinceMs !== null && sentMs - this.#drainingSinceMs > this.#targetQueueMs;
    if (base === null || delayMs <= base.delayMs || isDrained) {
      this.#base = { delayMs, atMs: nowMs };
      this.#drainingSinceMs = null;
    } else if (this.#drainingSinceMs === null && nowMs - base.atMs > baseDelayTtlMs) this.#drainingSinceMs = nowMs;
  }
}

/** One sender's use of a congestion window. The window is divided equally among the flows that have bytes in flight. */
export class Flow {
  readonly #window: CongestionWindow;
  readonly #flows: Set<Flow>;
  readonly #inFlight: (SentMessage & { readonly last: number })[] = [];
  #bytes = 0;
  #wasFull = false;

  constructor(window: CongestionWindow, flows: Set<Flow>) {
    this.#window = window;
    this.#flows = flows;
  }

  /** The bytes in flight. */
  get bytes(): number {
    return this.#bytes;
  }

  get hasRoom(): boolean {
    const flowCount = this.#flows.size + (this.#flows.has(this) ? 0 : 1);
    const hasRoom = this.#bytes < this.#window.windowBytes / flowCount;
    this.#wasFull ||= !hasRoom;
    return hasRoom;
  }

  /** Records a sent message. `sequence` is an increasing number that identifies it in {@link recordAck}. */
  recordSend(sequence: number, bytes: number, nowMs: number): void {
    this.#inFlight.push({ ...this.#window.recordSend(bytes, nowMs), last: sequence });
    this.#bytes += bytes;
    this.#flows.add(this);
  }

  /** Acknowledges all messages up to `sequence`. */
  recordAck(sequence: number, nowMs: number): void {
    while (this.#inFlight.length > 0 && (this.#inFlight[0] as { last: number }).last <= sequence) {
      const message = this.#inFlight.shift() as SentMessage;
      this.#bytes -= message.bytes;
      this.#window.recordAck(message, this.#wasFull, nowMs);
    }
    this.#wasFull = false;
    if (this.#inFlight.length === 0) this.#flows.delete(this);
  }

  /** True if the oldest unacknowledged message has timed out. */
  isLost(nowMs: number): boolean {
    return this.#inFlight.length > 0 && !this.isInFlight(nowMs);
  }

  isInFlight(nowMs: number): boolean {
    const oldest = this.#inFlight[0];
    return oldest !== undefined && nowMs - oldest.sentMs <= this.#window.lossTimeoutMs;
  }

  /** Abandons all messages in flight. */
  end(): void {
    this.#inFlight.length = 0;
    this.#bytes = 0;
    this.#flows.delete(this);
  }
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}
