# Alert rules for Prometheus. Each rule links to its runbook in docs/operations.md.
groups:
  - name: skerry
    rules:
      - alert: SkerryNoLeader
        expr: sum by (region, partition) (skerry_partition_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.region }}: partition {{ $labels.partition }} has no leader, so consistent calls are blocked'
          runbook_url: docs/operations.md#skerrynoleader
      - alert: SkerryNodeDown
        # A target is a node if its job name or its pod label says so, or if it has served Skerry's metrics recently.
        expr: >-
          up{job=~".*skerry.*"} == 0
          or up{app_kubernetes_io_name="skerry"} == 0
          or (up == 0 and on (job, instance) last_over_time(skerry_load[6h]))
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is down, or Prometheus cannot scrape it'
          runbook_url: docs/operations.md#skerrynodedown
      - alert: SkerryVoterMissing
        expr: max by (region) (skerry_voters_missing > 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: voters that are down, unreachable or without data: {{ $value }}'
          runbook_url: docs/operations.md#skerryvotermissing
      - alert: SkerryNodeNotServing
        expr: min by (region, node) (skerry_serving) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} is running, but waits for its peers or its data'
          runbook_url: docs/operations.md#skerrynodenotserving
      - alert: SkerryNodeCutOff
        expr: min by (region, node) (skerry_partition_quorum) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} cannot reach a quorum in region {{ $labels.region }}'
          runbook_url: docs/operations.md#skerrynodecutoff
      - alert: SkerryElections
        expr: max by (region, partition) (changes(skerry_partition_term[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: partition {{ $labels.partition }} had {{ $value }} leader elections in 15 minutes'
          runbook_url: docs/operations.md#skerryelections
      - alert: SkerryReplicaHalted
        expr: max by (region, node, partition, index, origin, keys) (skerry_halted_entry_info) == 1
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.node }}: partition {{ $labels.partition }} has halted before entry {{ $labels.index }}
            (region of origin: {{ $labels.origin }}; keys: {{ $labels.keys }})
          runbook_url: docs/operations.md#skerryreplicahalted
      - alert: SkerryReplicaDiverged
        expr: max by (region, node) (skerry_replicas_diverged) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.node }}: a replica differs from the majority, and has stopped'
          runbook_url: docs/operations.md#skerryreplicadiverged
      - alert: SkerryReplicasDiffer
        # Each node also counts its mismatch with a replica that has stopped, which has its own alert.
        expr: max by (region) (skerry_replicas_mismatched) > sum by (region) (skerry_replicas_diverged)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.region }}: replicas differ, and none has stopped'
          runbook_url: docs/operations.md#skerryreplicasdiffer
      - alert: SkerryRegionValuesDiffer
        expr: max by (region) (skerry_region_values_mismatched) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.region }}: a write has other bytes in another region'
          runbook_url: docs/operations.md#skerryregionvaluesdiffer
      - alert: SkerryHistoriesDiffer
        expr: max by (region, node) (skerry_replicas_conflicting + skerry_peers_conflicting) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.node }} has committed other writes than its peers, and may have their only copy'
          runbook_url: docs/operations.md#skerryhistoriesdiffer
      - alert: SkerryRestoreWaiting
        expr: max by (region) (skerry_restore_awaited_nodes) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.region }} was restored, and elects no leader until further nodes start: {{ $value }}'
          runbook_url: docs/operations.md#skerryrestorewaiting
      - alert: SkerryDiskLow
        expr: min by (region, node) (skerry_storage_free_bytes / skerry_storage_capacity_bytes) < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }}: only {{ $value | humanizePercentage }} of its storage is free'
          runbook_url: docs/operations.md#skerrydisklow
      - alert: SkerryDiskFull
        expr: max by (region, node) (skerry_storage_full) == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.node }}: the disk is full, and the node rejects writes that need space'
          runbook_url: docs/operations.md#skerrydiskfull
      - alert: SkerryDiskExhausted
        expr: max by (region, node) (skerry_storage_stalled) == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.node }}: the reserve of the disk is used up, and the node stores nothing'
          runbook_url: docs/operations.md#skerrydiskexhausted
      - alert: SkerryDiskSlow
        expr: >-
          histogram_quantile(0.99, sum by (region, node, le) (rate(skerry_storage_sync_duration_seconds_bucket[5m]))) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }}: p99 disk sync latency is {{ $value | humanizeDuration }}'
          runbook_url: docs/operations.md#skerrydiskslow
      - alert: SkerrySlowWrites
        expr: >-
          histogram_quantile(0.99, sum by (region, le)
          (rate(skerry_request_duration_seconds_bucket{operation=~"set|swap|delete|update"}[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: p99 write latency is {{ $value | humanizeDuration }}'
          runbook_url: docs/operations.md#skerryslowwrites
      - alert: SkerryPendingWrites
        expr: max by (region) (skerry_pending_writes) > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: {{ $value }} quorum-less writes are waiting for promotion'
          runbook_url: docs/operations.md#skerrypendingwrites
      - alert: SkerryRegionDown
        expr: max by (region, remote_region) (skerry_region_up) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }} has been unable to reach region {{ $labels.remote_region }} for 5 minutes'
          runbook_url: docs/operations.md#skerryregiondown
      - alert: SkerrySeparateCluster
        expr: max by (region) (skerry_region_strangers) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.region }}: a region of a separate cluster responds under a known name'
          runbook_url: docs/operations.md#skerryseparatecluster
      - alert: SkerryDuplicateRegion
        expr: max by (region) (skerry_region_duplicates) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.region }}: two regions of one name are running'
          runbook_url: docs/operations.md#skerryduplicateregion
      - alert: SkerryRegionRemoved
        expr: max by (region) (skerry_region_removed) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: this region was removed from its cluster, but is still running'
          runbook_url: docs/operations.md#skerryregionremoved
      - alert: SkerryRegionLag
        expr: max by (region, remote_region) (skerry_region_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: replication lag behind {{ $labels.remote_region }} is {{ $value | humanizeDuration }}'
          runbook_url: docs/operations.md#skerryregionlag
      - alert: SkerryNatsStreamUnavailable
        expr: max by (region) (skerry_link_log_unavailable) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: a NATS stream cannot be written or read; skerry status shows the cause'
          runbook_url: docs/operations.md#skerrynatsstreamunavailable
      - alert: SkerryOverloaded
        expr: >-
          sum by (region, node) (rate(skerry_admission_rejected_total[5m])) > 1
          or histogram_quantile(0.9, sum by (region, node, le) (rate(skerry_admission_queue_seconds_bucket[5m]))) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} is overloaded: calls wait for admission or are rejected'
          runbook_url: docs/operations.md#skerryoverloaded
      - alert: SkerryClock
        expr: max by (region, node) (skerry_clock_skewed) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }}: clock skew exceeds timing.maxClockSkewMs'
          runbook_url: docs/operations.md#skerryclock
      # The comparison with Prometheus covers a single region, which has no other clock to compare with.
      - alert: SkerryRegionClock
        expr: >-
          avg by (region) (max by (region, remote_region) (abs(skerry_region_clock_offset_seconds)) > bool 5) > 0.5
          or max by (region) (abs(skerry_clock_time_seconds - timestamp(skerry_clock_time_seconds))) > 60
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.region }}: its clock differs from most other regions or from Prometheus, so keys may expire at the wrong time'
          runbook_url: docs/operations.md#skerryregionclock
      - alert: SkerryTimestampsAhead
        expr: max by (region) (skerry_timestamps_ahead_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: timestamps are {{ $value | humanizeDuration }} in the future'
          runbook_url: docs/operations.md#skerrytimestampsahead
      - alert: SkerryOutcomeBudget
        # A busy cluster stays at 0.5, where it starts to drop the outcomes of global writes early.
        expr: max by (region) (skerry_outcome_budget_used_ratio) > 0.75
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: the stored outcomes of writes take {{ $value | humanizePercentage }} of their limit'
          runbook_url: docs/operations.md#skerryoutcomebudget
      - alert: SkerryLeaseOverdue
        expr: max by (region) (skerry_lease_overdue_seconds) > 10
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.region }}: a lease expired {{ $value | humanizeDuration }} ago, but still holds its keys and locks'
          runbook_url: docs/operations.md#skerryleaseoverdue
      - alert: SkerryExpiryLag
        expr: max by (region) (skerry_expiry_lag_seconds) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: watchers hear of expired keys {{ $value | humanizeDuration }} late'
          runbook_url: docs/operations.md#skerryexpirylag
      - alert: SkerryHousekeepingStalled
        expr: max by (region) (skerry_housekeeping_stalled_seconds) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: expiry, collection or trimming has made no progress for {{ $value | humanizeDuration }}'
          runbook_url: docs/operations.md#skerryhousekeepingstalled
      - alert: SkerryCertificateExpiring
        expr: min by (region, node) (skerry_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }}: its certificate or CA expires in {{ $value | humanizeDuration }}'
          runbook_url: docs/operations.md#skerrycertificateexpiring
      - alert: SkerryIssuerKeys
        expr: max by (region, node) (skerry_issuers_failing) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }}: cannot fetch the signing keys of an issuer'
          runbook_url: docs/operations.md#skerryissuerkeys
      - alert: SkerryUnconfirmedWrites
        expr: max by (region, remote_region) (skerry_region_unconfirmed_age_seconds) > 30
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.region }}: {{ $labels.remote_region }} has not confirmed its writes for {{ $value | humanizeDuration }}'
          runbook_url: docs/operations.md#skerryunconfirmedwrites
      # Every node counts the instances and rollouts of all regions, so these rules take the maximum and not the sum.
      - alert: SkerryInstancesUnhealthy
        expr: max by (prefix) (skerry_instances{state="unhealthy"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.prefix "unnamed prefixes" }}: unhealthy instances: {{ $value }}'
          runbook_url: docs/operations.md#skerryinstancesunhealthy
      - alert: SkerryInstancesMissing
        expr: max by (prefix) (skerry_instances_missing) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.prefix "unnamed prefixes" }}: missing instances: {{ $value }}'
          runbook_url: docs/operations.md#skerryinstancesmissing
      - alert: SkerryInstancesStartFailed
        expr: max by (prefix) (skerry_instances_start_failed) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.prefix "unnamed prefixes" }}: instances on which the stored version did not start: {{ $value }}'
          runbook_url: docs/operations.md#skerryinstancesstartfailed
      - alert: SkerryInstancesCrashLooping
        expr: max by (prefix) (skerry_instances_crash_looping) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.prefix "unnamed prefixes" }}: crash-looping instances: {{ $value }}'
          runbook_url: docs/operations.md#skerryinstancescrashlooping
      - alert: SkerryInstancesVanished
        # A long deployment that kills its instances may always lack some. The timestamp changes while it keeps replacing them.
        expr: >-
          max by (prefix) (skerry_instances_vanished) > 0
          unless max by (prefix) (changes(skerry_instances_vanished_timestamp_seconds[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.prefix "unnamed prefixes" }}: vanished instances: {{ $value }}'
          runbook_url: docs/operations.md#skerryinstancesvanished
      - alert: SkerryRolloutUnattended
        expr: max by (prefix) (skerry_rollouts_open{state="unattended"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.prefix "unnamed prefixes" }}: a rollout is open, but its controller has stopped'
          runbook_url: docs/operations.md#skerryrolloutunattended
      - alert: SkerryRolloutFailed
        expr: max by (prefix) (skerry_rollouts_open{state="failed"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.prefix "unnamed prefixes" }}: a rollout has failed, and nobody has aborted it'
          runbook_url: docs/operations.md#skerryrolloutfailed
      - alert: SkerryAgentsDisconnected
        # An agent that has had no contact since its start exports no timestamp, but every agent exports the counter.
        expr: >-
          count by (job) (skerry_agent_repairs_total
          unless timestamp(skerry_agent_last_contact_timestamp_seconds) - skerry_agent_last_contact_timestamp_seconds < 60)
        for: 4m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }}: agents without contact with Skerry: {{ $value }}'
          runbook_url: docs/operations.md#skerryagentsdisconnected
