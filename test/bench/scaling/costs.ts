import type { Effects, PeerMessage } from '@skerry/replica';

/** These machines are so much slower than the one that was measured: fewer calls are to be simulated, and shares stay. */
const slowness = 8;

/**
 * The CPU microseconds of each kind of work on a node. With three nodes and 256 calls in flight, they roughly match
 * what `node test/bench/budget.mjs set` reports for real processes. The real code determines how often each kind
 * occurs.
 */
const costUs = {
  turn: 60,
  /** A request from a client, direct or forwarded: decoding, session handling and the response. */
  request: 14,
  frame: 15,
  message: 2,
  /** Of the log, sent or received. */
  entry: 3,
  record: 2,
};

export function requestCostMs(): number {
  return inMs(costUs.request);
}

export function frameCostMs(messages: readonly PeerMessage[]): number {
  return inMs(messages.reduce((sum, message) => sum + messageCostUs(message), costUs.frame));
}

/** Of a turn and what comes of it, but for its frames. */
export function turnCostMs(effects: Effects | null): number {
  return inMs(costUs.turn + (effects?.batch?.writes.length ?? 0) * costUs.record);
}

function messageCostUs(message: PeerMessage): number {
  const entries = message.kind === 'raft' && message.message.kind === 'append' ? message.message.entries.length : 0;
  return costUs.message + entries * costUs.entry;
}

function inMs(us: number): number {
  return (us * slowness) / 1_000;
}
