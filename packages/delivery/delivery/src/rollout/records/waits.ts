/** The waits of a controller, in milliseconds. All are multiples of the option `confirmMs`, so that a simulation can scale them together. */
export interface Waits {
  /** How long a region may take to confirm a write, or to deliver its own writes. */
  readonly regionMs: number;
  /** The shortest time between two probes of the regions while instances are silent. */
  readonly probeIntervalMs: number;
  /** How long a roll call may get no further response before its earlier responses are stale. */
  readonly rollCallStallMs: number;
  /** How long the feed may take to show the controller's own writes before the controller reads the records instead. */
  readonly feedLagMs: number;
  /** The longest time without a change after which a controller checks its deadlines. */
  readonly deadlineCheckMs: number;
  /** The pause between two reads of records that a controller waits for. */
  readonly pollMs: number;
  /** How long a stop notice may arrive after its report has vanished. */
  readonly stopNoticeMs: number;
  /** How long a stage waits for an instance to start. */
  readonly instanceStartMs: number;
  /** The pause between two checks of whether the instances have reported the end of a rollout. */
  readonly settleCheckMs: number;
  /** The pause between two checks for a freeze. */
  readonly ruleCheckMs: number;
  /** The pause between two checks of the heartbeat's lease. */
  readonly heartbeatCheckMs: number;
  /** How long one attempt to store the heartbeat may take. */
  readonly heartbeatWriteMs: number;
  /** How long a controller that ends waits for the revocation of its heartbeat. */
  readonly heartbeatRevokeMs: number;
}

export function waitsOf(confirmMs = 5_000): Waits {
  return {
    regionMs: confirmMs,
    probeIntervalMs: confirmMs,
    rollCallStallMs: confirmMs,
    feedLagMs: confirmMs,
    deadlineCheckMs: confirmMs / 10,
    pollMs: confirmMs / 10,
    stopNoticeMs: (2 * confirmMs) / 5,
    instanceStartMs: 3 * confirmMs,
    settleCheckMs: confirmMs / 25,
    ruleCheckMs: confirmMs,
    heartbeatCheckMs: confirmMs / 5,
    heartbeatWriteMs: 2 * confirmMs,
    heartbeatRevokeMs: confirmMs / 5,
  };
}
