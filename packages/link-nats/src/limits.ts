import { assert } from '@skerry/base';
import type { NatsConnection } from '@nats-io/transport-node';

/** What a link to NATS may take. All are upper bounds; none may be zero. */
export interface NatsLinkLimits {
  /** Bytes of one frame or batch, also of one that arrives in parts. Larger ones are refused and counted. */
  readonly bytesMax: number;
  /** Bytes of one message; larger ones go in parts. The server's own `max_payload` bounds it too. */
  readonly partBytesMax: number;
  /** Bytes of frames handed to the connection and not yet taken by the server; beyond, frames are dropped. */
  readonly unsentBytesMax: number;
  /** Bytes of own entries that wait for the log; beyond, batches are dropped. */
  readonly publishQueueBytesMax: number;
  /** Batches sent to the log and not yet acknowledged; in bytes no more than the line holds. */
  readonly publishWindowMax: number;
  /** Messages asked of one log ahead of what has come. */
  readonly readWindowMax: number;
  /** The same in bytes, for all logs together. A server ends a connection for which it holds 64 MiB. */
  readonly readWindowBytesMax: number;
  /** The stream of this region: older messages go when it grows beyond. */
  readonly streamBytesMax: number;
  /** The stream of this region: older messages go. */
  readonly streamAgeMsMax: number;
  /** How long the stream detects duplicates. With null the server chooses: two minutes, or its own limit if that is lower. */
  readonly duplicateWindowMs: number | null;
  /** Copies of this region's stream inside its NATS cluster: 1, or 3 or 5 on as many servers. */
  readonly streamReplicas: number;
}

const mib = 1024 * 1024;

export const defaultNatsLinkLimits: NatsLinkLimits = {
  bytesMax: 64 * mib,
  partBytesMax: mib / 16,
  unsentBytesMax: 16 * mib,
  publishQueueBytesMax: 64 * mib,
  publishWindowMax: 64,
  readWindowMax: 64,
  readWindowBytesMax: 16 * mib,
  streamBytesMax: 1024 * mib,
  streamAgeMsMax: 24 * 60 * 60 * 1000,
  duplicateWindowMs: null,
  streamReplicas: 1,
};

export interface NatsLinkTiming {
  /** Between two pings of a region that sends no frames. */
  readonly pingMs: number;
  /** A ping counts as missed after this time. Pauses of this process do not count. */
  readonly pingTimeoutMs: number;
  /** The number of consecutive missed pings after which a region counts as down. */
  readonly pingsMissedMax: number;
  /** Between checks that a reader has what its log holds. */
  readonly auditMs: number;
  /** Requests to the broker, its acknowledgements included. */
  readonly requestTimeoutMs: number;
  /** Pauses before something is tried again: the first, and the longest. */
  readonly retryMsMin: number;
  readonly retryMsMax: number;
}

export const defaultNatsLinkTiming: NatsLinkTiming = {
  pingMs: 500,
  pingTimeoutMs: 1000,
  pingsMissedMax: 3,
  auditMs: 2000,
  requestTimeoutMs: 3000,
  retryMsMin: 100,
  retryMsMax: 3000,
};

/** Fewer messages would leave the reader waiting for each. */
const readWindowMin = 4;
/** Idle checks of a log are at most this many times rarer than usual. */
const idleSlowdownMax = 10;
/** Subject and headers count as payload, too. */
const partOverheadBytes = 2048;

/** What one message may hold on this connection, in bytes. */
export function partBytesOf(connection: NatsConnection, limits: NatsLinkLimits): number {
  const payloadBytesMax = connection.info?.max_payload ?? Infinity;
  return Math.max(1, Math.min(limits.partBytesMax, payloadBytesMax - partOverheadBytes));
}

/** Of one log of so many, if none of its messages is larger than `messageBytes`. */
export function readWindowOf(
  limits: NatsLinkLimits,
  logs: { readonly count: number; readonly messageBytes: number },
): number {
  const share = limits.readWindowBytesMax / Math.max(1, logs.count);
  return Math.min(limits.readWindowMax, Math.max(readWindowMin, Math.floor(share / Math.max(1, logs.messageBytes))));
}

/**
 * The factor by which heartbeats and audits of an idle log become rarer, so that the checks of many logs together cost about
 * as much as those of two. The replica does not wait for them: it pulls entries that a stalled reader fails to deliver.
 */
export function idleSlowdownOf(logCount: number): number {
  return Math.min(idleSlowdownMax, Math.max(1, Math.floor(logCount / 2)));
}

export function checkLimits(limits: NatsLinkLimits): void {
  for (const [name, value] of Object.entries(limits)) {
    if (value === null) continue;
    assert(Number.isSafeInteger(value) && value > 0, 'a limit of the link is not a positive integer', { name, value });
  }
  const { partBytesMax, bytesMax, unsentBytesMax, publishQueueBytesMax } = limits;
  assert(partBytesMax <= bytesMax && bytesMax >= 1, 'a part must not be larger than the whole frame', {
    partBytesMax,
    bytesMax,
  });
  assert(partBytesMax <= unsentBytesMax, 'a part must fit in the buffer', { partBytesMax, unsentBytesMax });
  assert(partBytesMax <= publishQueueBytesMax, 'a part must fit in the buffer', { partBytesMax, publishQueueBytesMax });
}
