/** A section of the metrics reference. */
export interface MetricGroup {
  readonly title: string;
  /** Help texts, by metric name without the prefix. */
  readonly help: Readonly<Record<string, string>>;
}

/** The help text of every metric except prom-client's own. docs/reference/metrics.md is generated from this list. */
export const metricGroups: readonly MetricGroup[] = [
  {
    title: 'Requests',
    help: {
      request_duration_seconds: 'Request latency, by operation.',
      client_requests_total: 'Requests over all APIs, by operation.',
      client_request_errors_total: 'Error responses, by code. `TIMEOUT` counts the reads and writes that timed out.',
      client_requests_open: 'Client requests in progress.',
      admission_queue_seconds: 'A histogram of the time that requests waited for admission.',
      admission_queued: 'Requests waiting for admission.',
      admission_rejected_total:
        'Non-blocking calls rejected under overload, by queue: node or client, depending on where they waited.',
      client_connections: 'Open client connections.',
      connections_refused_total: 'Connections that the node refused because of its limit on open files.',
      client_goodbyes_total: 'Client connections that the node closed, by code.',
      admin_request_errors_total: 'Admin port errors, including failed readiness checks, by code.',
      rate_limited_total: 'Requests rejected by rate limits, by token. For a JWT, that label names the issuer.',
      jwt_refusals_total: 'Refused JWTs, by reason.',
      protections: 'Protections by rollouts that the node enforces.',
      global_protections: 'Global protections that the node enforces.',
      freezes_in_force: 'Freezes that have begun and not ended.',
      bypasses_total: 'Writes that were allowed to bypass protections and freezes.',
      issuers_failing: 'Issuers whose signing keys the node cannot fetch.',
      requests_total: 'All requests, including internal requests.',
      request_errors_total: 'Failed requests, including internal requests.',
      requests_open: 'Requests in progress, including internal requests.',
      reads_waiting: 'Consistent reads waiting for a quorum.',
      session_reads_waiting: 'Reads waiting to catch up with their session.',
      writes_waiting: 'Writes waiting to commit.',
      pending_writes: 'Quorum-less writes that are not committed yet.',
      receipts_settled_total: 'Quorum-less writes with a final outcome.',
      read_cache_bytes: 'Memory of the shared results of listings, ranges and watched states.',
      read_cache_hits_total: 'Listings, ranges and pages of watched states that needed no scan.',
      read_cache_misses_total: 'Listings, ranges and pages of watched states that needed a scan.',
      watches_open: 'Open watches.',
      http_watches: 'Open HTTP watches.',
      front_end_watches: 'Open etcd watches and Consul blocking queries.',
    },
  },
  {
    title: 'Node',
    help: {
      load: 'Event-loop or disk utilization, whichever is higher, over 15 seconds (0 to 1).',
      log_lines_dropped_total: 'Log lines dropped because standard output failed or was not read.',
      loop_turns_total: 'Event-loop iterations.',
      clock_offset_seconds:
        "Offset from the region's median clock. With fewer than three nodes, the size of an ignored jump, or 0.",
      clock_time_seconds: 'The Unix time by which the node sets and checks deadlines, after its corrections.',
      clock_skewed: '1 if the clock offset exceeds timing.maxClockSkewMs.',
      timestamps_ahead_seconds: "How far the newest stored timestamp is ahead of the node's time, or 0.",
      certificate_expiry_timestamp_seconds: 'When the node certificate or one of its CAs expires; absent without TLS.',
      serving: '1 if the node serves requests; 0 while it waits for its peers or its data.',
      voters_missing: 'Voting members that this node is not connected to; NaN if it knows no members.',
      members_dead: 'Members that gossip reports as dead.',
      peers_connected: 'Connected nodes of this region.',
      peers_conflicting: "Connected nodes that this node ignores, because their histories conflict with this node's.",
      restore_awaited_nodes: 'Nodes for which this node waits, because its data directory was restored or copied.',
      peer_links: 'Open peer connections.',
      peer_refusals_total: 'Failed peer handshakes, by code.',
      peer_messages_dropped_total: 'Messages to peers that were dropped.',
      peer_sent_bytes_total: 'Bytes sent to peers.',
      peer_received_bytes_total: 'Bytes received from peers.',
    },
  },
  {
    title: 'Instances and rollouts',
    help: {
      instances:
        'Registered agents and config bindings of all regions, by prefix and state: healthy, baking, unhealthy, or unknown if their reports come from an unreachable region.',
      instances_missing:
        'How many fewer instances are registered than the manifest states in `rollout.minInstances`, by prefix. A prefix without that option has no series.',
      instances_start_failed:
        'Instances on which the stored version did not start, by prefix. A prefix without any has no series.',
      instances_crash_looping:
        'Instances that have ended three times in a row without a stop notice, at most 10 minutes apart, by prefix. A prefix without any has no series.',
      instances_vanished:
        'Instances that ended or lost contact without a stop notice, and that no new instance has replaced, by prefix. A prefix without any has no series.',
      instances_vanished_timestamp_seconds: 'When the first of those instances vanished, by prefix.',
      rollouts_open:
        'Open rollouts, by prefix and state: running, held, unattended, failed, or unknown if the controller is unreachable or too old to report it.',
      rollout_metrics_age_seconds:
        'Age of the metrics above. It is NaN, and they are absent, if the node cannot read the records, as without a quorum.',
    },
  },
  {
    title: 'Raft',
    help: {
      commit_duration_seconds: 'Leader latency from proposing to applying an entry.',
      partition_leader: '1 if this node leads the partition.',
      partition_quorum: '1 if this node reaches a quorum.',
      partition_term: 'Current Raft term.',
      partition_commit_index: 'Last committed log index.',
      partition_applied_index: 'Last applied log index.',
      partition_pending_writes: 'Quorum-less writes that are not committed yet.',
      partition_voters: 'Voting members.',
      leader_partitions: 'Partitions that this node leads.',
      partitions_quiet: 'Partitions on this node that exchange slow heartbeats, because they have no requests.',
      partitions_without_leader: 'Hosted partitions without a known leader.',
      partitions_elsewhere: 'Partitions whose calls this node forwards, because it has no replica in service.',
      joint_configurations: 'Partitions with an unfinished membership change.',
      elections_won_total: 'Leader elections won.',
      applied_entries_total: 'Log entries applied.',
      raft_log_bytes: 'Size of the Raft logs.',
      lease_overdue_seconds: 'How long ago the oldest remaining lease expired, in the partitions that this node leads.',
      expiry_lag_seconds:
        'How long ago the oldest deadline passed that watchers have not heard of, in the partitions that this node leads.',
      replicas_halted: 'Replicas of this node that have halted before an entry that they cannot apply.',
      halted_entry_info:
        '1 for each halted replica, with the partition, index, region of origin and first keys of its entry. Only keys that the scraper may read are named.',
      replicas_diverged:
        'Replicas of this node that have stopped because their state differs from that of the majority.',
      replicas_mismatched: 'Replicas of this node whose hashes differ from those of another replica in the region.',
      region_values_mismatched: 'Partitions of this node in which a write has other bytes than in another region.',
      hash_mismatches_total: 'Differences of either kind that have appeared.',
      replicas_conflicting:
        "Replicas of this node that stand aside because their committed entries conflict with the leader's.",
      housekeeping_stalled_seconds:
        'The longest stall of expiry, collection or trimming in the partitions that this node leads; 0 without a stall.',
      history_bytes: 'Size of the history.',
      idempotency_bytes: 'Size of the stored results of writes with an Idempotency-Key.',
      global_outcome_bytes: 'Size of the stored outcomes of global writes without an Idempotency-Key.',
      outcome_budget_used_ratio:
        'The larger of the used shares of limits.idempotencyBytesMax and limits.globalOutcomeBytesMax. At 1, new writes of that kind are refused.',
      snapshots_sending: 'Snapshots being sent.',
      snapshot_sent_bytes_total: 'Snapshot bytes sent.',
    },
  },
  {
    title: 'Storage',
    help: {
      storage_full: '1 if only the reserve of the disk is left, or less.',
      storage_stalled: '1 if the reserve is used up too, so that the node stores nothing.',
      partitions_full: 'Partitions on this node that accept only deletes and renewals, because no majority has space.',
      storage_sync_duration_seconds: 'Latency until a write batch is durable.',
      storage_last_sync_seconds: 'Duration of the last disk sync.',
      storage_slow_sync_seconds:
        'Duration of the current or last sync if it exceeds `timing.storageStallMs`; otherwise 0.',
      storage_pending_seconds: 'Age of the oldest unsynced write.',
      storage_syncs_total: 'Disk syncs.',
      storage_batches_open: 'Write batches not yet durable.',
      storage_batches_waiting: 'Write batches queued for the disk.',
      storage_written_bytes_total: 'Key and value bytes written.',
      storage_records: 'Stored records, including internal records.',
      storage_records_scrubbed_total: 'Records checked for corruption.',
      storage_used_bytes: 'Database bytes in use.',
      storage_file_bytes: 'Database file size, including reusable space.',
      storage_free_bytes:
        'Space left on the disk and in free database pages, or below the 64 GiB database limit, whichever is less.',
      storage_capacity_bytes: 'Size of the disk, or the database limit if that is less.',
      storage_journal_bytes: 'Write-ahead log bytes not yet in the database.',
      storage_runs_bytes: 'Former name of skerry_storage_journal_bytes.',
    },
  },
  {
    title: 'Cross-region replication',
    help: {
      region_calls_waiting: 'Calls with the regions option that are in progress.',
      region_position_requests_total: 'Position requests sent to other regions; concurrent calls share one.',
      region_up: '1 if remote_region is reachable; absent if it is evicted.',
      region_indirect: '1 if remote_region is up, but reachable only through other regions.',
      region_clock_offset_seconds: 'How far the clock of remote_region is ahead; absent if unknown.',
      region_lag_entries: 'Known entries from remote_region not yet applied, by partition; NaN if unknown.',
      region_lag_seconds: 'Inbound lag behind remote_region, by partition; NaN if unknown.',
      region_unacknowledged_entries: 'Local entries that remote_region has not acknowledged, by partition.',
      region_unconfirmed_writes:
        'Writes that remote_region has not confirmed, which an outage would lose; NaN if unknown.',
      region_unconfirmed_age_seconds: 'Age of the oldest write that remote_region has not confirmed; NaN if unknown.',
      cluster_version:
        'The minor number of the release whose formats the region writes. It is 8 once the upgrade to 0.8 is finalized.',
      region_synchronized: '0 while a region that started empty may lack the data of the other regions.',
      region_strangers: 'Regions that this node keeps refusing because they belong to a separate cluster.',
      region_duplicates: 'Regions that keep being refused, here or by others, because two regions have one name.',
      region_removed: "1 if this node's region was removed from the cluster, and refuses writes.",
      region_entries_total: "Entries in this region's log.",
      region_log_bytes: 'Size of the retained region logs.',
      region_gaps_total: 'Batches received out of sequence.',
      region_digest_mismatches_total: 'Digest mismatches with other regions.',
      region_exchanges_total: 'Completed anti-entropy runs.',
      region_exchanged_values_total: 'Values merged by anti-entropy.',
      region_set_back_total: "Detected rollbacks of this region's data directories.",
      region_stamps_ahead_total: 'Remote timestamps in the future.',
      region_frames_malformed_total: 'Undecodable replication messages.',
      conflicts_total: 'Entries ever added to the conflict ledger.',
      conflicts_dropped_total: 'Conflicts that a full ledger dropped since startup.',
      conflicts_recorded_total: 'Conflicts since startup, by reason, loser_region and winner_region.',
    },
  },
  {
    title: 'Region links',
    help: {
      link_regions_up: 'Regions with a working link.',
      link_refusals_total: 'Rejected connections from other regions, by code.',
      link_frames_sent_total: 'Frames sent.',
      link_frames_received_total: 'Frames received.',
      link_frames_dropped_total: 'Frames dropped for any reason.',
      link_frames_dropped_unreachable_total: 'Frames dropped for unreachable regions.',
      link_frames_dropped_cut_total: 'Frames dropped by fault injection.',
      link_frames_dropped_unsent_total: 'Frames dropped by a full send buffer.',
      link_frames_dropped_oversized_total: 'Oversized frames dropped.',
      link_malformed_total: 'Malformed messages received.',
      link_unsent_bytes: 'Bytes waiting to be sent.',
    },
  },
  {
    title: 'Direct links',
    help: {
      link_connections: 'Open connections to other regions, without the silent ones.',
      link_connections_lost_total: 'Connections lost.',
      link_messages_sent_total: 'WebSocket messages sent.',
      link_sent_bytes_total: 'Bytes sent.',
      link_received_bytes_total: 'Bytes received.',
      link_lost_bytes_total: 'Unsent bytes discarded when connections closed.',
    },
  },
  {
    title: 'NATS links',
    help: {
      link_connected: '1 if connected to NATS.',
      link_connects_total: 'Successful connection attempts.',
      link_connect_failures_total: 'Failed connection attempts.',
      link_permission_errors_total: 'Messages and subscriptions that NATS denied.',
      link_pings_sent_total: 'Pings to other regions.',
      link_pings_missed_total: 'Pings without a response.',
      link_frames_unwelcome_total: 'Frames ignored from unknown or blocked regions.',
      link_frames_malformed_total: 'Malformed frames received.',
      link_log_writable: "1 if this region's stream is writable.",
      link_log_unavailable:
        "1 if JetStream refuses this region's stream, or the stream of a region that is up stays unreadable.",
      link_log_queue_bytes: 'Bytes waiting to be published.',
      link_log_batches_published_total: 'Batches published to JetStream.',
      link_log_duplicates_total: 'Batches that JetStream already had.',
      link_log_publish_failures_total: 'Failed publish attempts.',
      link_log_batches_dropped_total: 'Batches dropped by a full queue.',
      link_log_batches_refused_total: 'Oversized batches rejected.',
      link_log_readers: 'Open stream readers.',
      link_log_batches_received_total: 'Batches read from JetStream.',
      link_log_malformed_total: 'Malformed stream messages.',
      link_log_seeks_total: 'Times a reader repositioned.',
      link_log_stalls_total: 'Stalled readers detected.',
      link_log_read_failures_total: 'Failed stream reads.',
    },
  },
];

const helpByName: ReadonlyMap<string, string> = new Map(metricGroups.flatMap(({ help }) => Object.entries(help)));

/** `name` has no prefix. A metric that is missing from the list is still exported, with its name as help. */
export function helpOf(name: string): string {
  return helpByName.get(name) ?? name.replaceAll('_', ' ');
}
