import { assert } from '@skerry/base';
import type { NatsConnection } from '@nats-io/transport-node';

/** The limits of a NATS link. All are upper bounds, and none may be zero. */
export interface NatsLinkLimits {
  /** The maximum size of one frame or batch, even if it is split into parts. Larger ones are rejected and counted. */
  readonly bytesMax: number;
  /**
   * The maximum size of one NATS message. Larger data is split into parts. The server's `max_payload` also limits this.
   */
  readonly partBytesMax: number;
  /** A lower limit for the messages of a log. Windows and resumption work in these units. */
  readonly logPartBytesMax: number;
  /** The limit on frame bytes that the server has not confirmed yet. Above it, frames are dropped. */
  readonly unsentBytesMax: number;
  /** The limit on bytes of this region's entries that wait to be published. Above it, batches are dropped. */
  readonly publishQueueBytesMax: number;
  /** The limit on published messages that are not acknowledged yet. A congestion window also limits their total size. */
  readonly publishWindowMax: number;
  /** The prefetch limit in bytes, for all logs together. A server closes a connection that has 64 MiB pending. */
  readonly readWindowBytesMax: number;
  /** The size limit of this region's stream. Above it, the oldest messages are discarded. */
  readonly streamBytesMax: number;
  /** The maximum age of the messages in a new stream. */
  readonly streamAgeMsMax: number;
  /** How long the stream detects duplicates. With null the server chooses: two minutes, or its own limit if that is lower. */
  readonly duplicateWindowMs: number | null;
  /** The replication factor of a new stream in its NATS cluster: 1, or 3 or 5 with that many servers. */
  readonly streamReplicas: number;
}

const mib = 1024 * 1024;

export const defaultNatsLinkLimits: NatsLinkLimits = {
  bytesMax: 64 * mib,
  partBytesMax: mib / 16,
  logPartBytesMax: mib / 64,
  unsentBytesMax: 16 * mib,
  publishQueueBytesMax: 64 * mib,
  publishWindowMax: 1024,
  readWindowBytesMax: 16 * mib,
  streamBytesMax: 1024 * mib,
  streamAgeMsMax: 24 * 60 * 60 * 1000,
  duplicateWindowMs: null,
  streamReplicas: 1,
};

export interface NatsLinkTiming {
  /** The interval between pings to a region that sends no frames. */
  readonly pingMs: number;
  /** A ping counts as missed after this time, or later on a slow link. Pauses of this process do not count. */
  readonly pingTimeoutMs: number;
  /** The number of consecutive missed pings after which a region counts as down. */
  readonly pingsMissedMax: number;
  /** The interval between audits, which check that a reader has received everything in its log. */
  readonly auditMs: number;
  /** The timeout for requests to the NATS server, including publish acknowledgements. It is longer on a slow link. */
  readonly requestTimeoutMs: number;
  /** The initial retry backoff. It doubles up to `retryMsMax`. */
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

/** The maximum factor by which the checks of an idle log are slowed down. */
const idleSlowdownMax = 10;
/** The space reserved for the subject and headers, which also count toward the server's payload limit. */
const partOverheadBytes = 2048;

/** Returns the maximum number of data bytes in one message on this connection. */
export function partBytesOf(connection: NatsConnection, limits: NatsLinkLimits): number {
  const payloadBytesMax = connection.info?.max_payload ?? Infinity;
  return Math.max(1, Math.min(limits.partBytesMax, payloadBytesMax - partOverheadBytes));
}

/** Returns the maximum number of data bytes in one message of a log. */
export function logPartBytesOf(connection: NatsConnection, limits: NatsLinkLimits): number {
  return Math.min(limits.logPartBytesMax, partBytesOf(connection, limits));
}

/**
 * The factor by which heartbeats and audits of an idle log become rarer, so that the checks of many logs together cost about
 * as much as those of two. The core does not wait for them: it pulls entries that a stalled reader fails to deliver.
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
