/** The counters of a direct link, since it started. */
export interface LinkCounters {
  framesSent: number;
  framesReceived: number;
  messagesSent: number;
  bytesSent: number;
  bytesReceived: number;
  /** This and the next three fields count the frames that were dropped, by reason. */
  droppedUnreachable: number;
  droppedCut: number;
  droppedUnsent: number;
  droppedOversized: number;
  /** The bytes that were still unsent when their connection ended. */
  bytesLost: number;
  /** The number of malformed messages received. */
  malformed: number;
  connectionsLost: number;
}

export function newCounters(): LinkCounters {
  return {
    framesSent: 0,
    framesReceived: 0,
    messagesSent: 0,
    bytesSent: 0,
    bytesReceived: 0,
    droppedUnreachable: 0,
    droppedCut: 0,
    droppedUnsent: 0,
    droppedOversized: 0,
    bytesLost: 0,
    malformed: 0,
    connectionsLost: 0,
  };
}

/** Returns the counters as metrics: those that every `RegionLink` reports, and some that are specific to this link. */
export function metricsOf(counters: LinkCounters): Record<string, number> {
  const { droppedUnreachable, droppedCut, droppedUnsent, droppedOversized } = counters;
  return {
    link_frames_sent_total: counters.framesSent,
    link_frames_received_total: counters.framesReceived,
    link_frames_dropped_total: droppedUnreachable + droppedCut + droppedUnsent + droppedOversized,
    link_malformed_total: counters.malformed,
    link_frames_dropped_unreachable_total: droppedUnreachable,
    link_frames_dropped_cut_total: droppedCut,
    link_frames_dropped_unsent_total: droppedUnsent,
    link_frames_dropped_oversized_total: droppedOversized,
    link_messages_sent_total: counters.messagesSent,
    link_sent_bytes_total: counters.bytesSent,
    link_received_bytes_total: counters.bytesReceived,
    link_lost_bytes_total: counters.bytesLost,
    link_connections_lost_total: counters.connectionsLost,
  };
}
