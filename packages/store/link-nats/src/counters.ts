/** The counters of a NATS link, since it was created. */
export interface LinkCounters {
  connects_total: number;
  /** Attempts to connect that failed. */
  connect_failures_total: number;
  /** Messages and subscriptions that the server denied. */
  permission_errors_total: number;
  frames_sent_total: number;
  frames_received_total: number;
  /** Frames that were not sent because there is no connection or the region is unknown. */
  frames_dropped_unreachable_total: number;
  frames_dropped_cut_total: number;
  /** Frames that were not sent because the send buffer was full. */
  frames_dropped_unsent_total: number;
  /**
   * Frames that were not sent because they exceed the size limit, or need splitting while no node of the target region
   * has responded yet.
   */
  frames_dropped_oversized_total: number;
  /** Received frames that were discarded because their region is unknown or disconnected by fault injection. */
  frames_unwelcome_total: number;
  /** Received frames with invalid parts or headers. */
  frames_malformed_total: number;
  pings_sent_total: number;
  pings_missed_total: number;
  log_batches_published_total: number;
  /** Batches that the stream acknowledged as duplicates. */
  log_duplicates_total: number;
  log_publish_failures_total: number;
  /** Batches that were dropped because the publish queue was full. */
  log_batches_dropped_total: number;
  /** Batches that exceeded the size limit of the link or the stream. */
  log_batches_refused_total: number;
  log_batches_received_total: number;
  log_malformed_total: number;
  /** How often a reader searched for its position: on subscribing, or after a lost consumer, a stall or a reconnect. */
  log_seeks_total: number;
  /** How often the periodic audit found a reader stuck behind the end of its log, or ahead of it. */
  log_stalls_total: number;
  log_read_failures_total: number;
}

export function newCounters(): LinkCounters {
  return {
    connects_total: 0,
    connect_failures_total: 0,
    permission_errors_total: 0,
    frames_sent_total: 0,
    frames_received_total: 0,
    frames_dropped_unreachable_total: 0,
    frames_dropped_cut_total: 0,
    frames_dropped_unsent_total: 0,
    frames_dropped_oversized_total: 0,
    frames_unwelcome_total: 0,
    frames_malformed_total: 0,
    pings_sent_total: 0,
    pings_missed_total: 0,
    log_batches_published_total: 0,
    log_duplicates_total: 0,
    log_publish_failures_total: 0,
    log_batches_dropped_total: 0,
    log_batches_refused_total: 0,
    log_batches_received_total: 0,
    log_malformed_total: 0,
    log_seeks_total: 0,
    log_stalls_total: 0,
    log_read_failures_total: 0,
  };
}

/** Returns the counters as metrics: those that every `RegionLink` reports, and some that are specific to this link. */
export function metricsOf(counters: LinkCounters): Record<string, number> {
  const {
    frames_dropped_unreachable_total: unreachable,
    frames_dropped_cut_total: cut,
    frames_dropped_unsent_total: unsent,
    frames_dropped_oversized_total: oversized,
  } = counters;
  return {
    ...Object.fromEntries(Object.entries(counters).map(([name, value]) => [`link_${name}`, value])),
    link_frames_dropped_total: unreachable + cut + unsent + oversized,
    link_malformed_total: counters.frames_malformed_total + counters.log_malformed_total,
  };
}
