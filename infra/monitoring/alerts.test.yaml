# promtool test rules infra/monitoring/alerts.test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - name: a partition without a leader fires an alert, but a short election does not
    interval: 10s
    input_series:
      - { series: 'skerry_partition_leader{region="north",node="a",partition="0"}', values: '1x5 0x30' }
      - { series: 'skerry_partition_leader{region="north",node="b",partition="0"}', values: '0x35' }
      - { series: 'skerry_partition_leader{region="south",node="c",partition="0"}', values: '1 1 0 0 1x30' }
    alert_rule_test:
      - eval_time: 1m
        alertname: SkerryNoLeader
        exp_alerts: []
      - eval_time: 3m
        alertname: SkerryNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, region: north, partition: '0' }
            exp_annotations:
              summary: 'north: partition 0 has no leader, so consistent calls are blocked'
              runbook_url: docs/operations.md#skerrynoleader
  - name: a node that is down fires an alert under any job name, and other targets do not
    interval: 1m
    input_series:
      - { series: 'up{job="monitoring/skerry",instance="a"}', values: '0x10' }
      - { series: 'up{job="kubernetes-pods",instance="b",app_kubernetes_io_name="skerry"}', values: '0x10' }
      - { series: 'up{job="north-nodes",instance="c"}', values: '1 0x9' }
      - { series: 'skerry_load{job="north-nodes",instance="c"}', values: '0' }
      - { series: 'up{job="kubernetes-pods",instance="d"}', values: '0x10' }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="SkerryNodeDown",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{instance="a"}', value: 1 }
          - { labels: '{instance="b"}', value: 1 }
          - { labels: '{instance="c"}', value: 1 }
  - name: a voter without data fires two alerts, but a restart fires none
    interval: 1m
    input_series:
      - { series: 'skerry_voters_missing{region="north",node="a"}', values: '1x10' }
      - { series: 'skerry_serving{region="north",node="b"}', values: '0x10' }
      - { series: 'skerry_voters_missing{region="south",node="c"}', values: '0x4 1 0x5' }
      - { series: 'skerry_serving{region="south",node="d"}', values: '1x4 0 1x5' }
    alert_rule_test:
      - eval_time: 6m
        alertname: SkerryVoterMissing
        exp_alerts:
          - exp_labels: { severity: warning, region: north }
            exp_annotations:
              summary: 'north: voters that are down, unreachable or without data: 1'
              runbook_url: docs/operations.md#skerryvotermissing
      - eval_time: 6m
        alertname: SkerryNodeNotServing
        exp_alerts:
          - exp_labels: { severity: warning, region: north, node: b }
            exp_annotations:
              summary: 'b is running, but waits for its peers or its data'
              runbook_url: docs/operations.md#skerrynodenotserving
  - name: a node that stands aside or keeps ignoring a peer fires an alert, and a node of the majority does not
    interval: 1m
    input_series:
      - { series: 'skerry_replicas_conflicting{region="north",node="a"}', values: '0 1 1 1' }
      - { series: 'skerry_peers_conflicting{region="north",node="a"}', values: '1 0 0 0' }
      - { series: 'skerry_replicas_conflicting{region="north",node="b"}', values: '0 0 0 0' }
      - { series: 'skerry_peers_conflicting{region="north",node="b"}', values: '0 0 0 1' }
      - { series: 'skerry_replicas_conflicting{region="south",node="c"}', values: '0 0 0 0' }
      - { series: 'skerry_peers_conflicting{region="south",node="c"}', values: '1 1 1 1' }
    alert_rule_test:
      - eval_time: 3m
        alertname: SkerryHistoriesDiffer
        exp_alerts:
          - exp_labels: { severity: critical, region: north, node: a }
            exp_annotations:
              summary: 'a has committed other writes than its peers, and may have their only copy'
              runbook_url: docs/operations.md#skerryhistoriesdiffer
          - exp_labels: { severity: critical, region: south, node: c }
            exp_annotations:
              summary: 'c has committed other writes than its peers, and may have their only copy'
              runbook_url: docs/operations.md#skerryhistoriesdiffer
  - name: a restored region that keeps waiting fires an alert
    interval: 1m
    input_series:
      - { series: 'skerry_restore_awaited_nodes{region="north",node="a"}', values: '2 1 1 1' }
      - { series: 'skerry_restore_awaited_nodes{region="south",node="c"}', values: '2 1 0 0' }
    alert_rule_test:
      - eval_time: 3m
        alertname: SkerryRestoreWaiting
        exp_alerts:
          - exp_labels: { severity: critical, region: north }
            exp_annotations:
              summary: 'north was restored, and elects no leader until further nodes start: 1'
              runbook_url: docs/operations.md#skerryrestorewaiting
  - name: a disk that is nearly full fires an alert
    interval: 1m
    input_series:
      - { series: 'skerry_storage_free_bytes{region="north",node="a"}', values: '100x10' }
      - { series: 'skerry_storage_capacity_bytes{region="north",node="a"}', values: '1000x10' }
      - { series: 'skerry_storage_free_bytes{region="north",node="b"}', values: '200x10' }
      - { series: 'skerry_storage_capacity_bytes{region="north",node="b"}', values: '1000x10' }
    alert_rule_test:
      - eval_time: 8m
        alertname: SkerryDiskLow
        exp_alerts:
          - exp_labels: { severity: warning, region: north, node: a }
            exp_annotations:
              summary: 'a: only 10% of its storage is free'
              runbook_url: docs/operations.md#skerrydisklow
  - name: a full disk fires one alert, and a second one when its reserve is used up
    interval: 1m
    input_series:
      - { series: 'skerry_storage_full{region="north",node="a"}', values: '1x10' }
      - { series: 'skerry_storage_stalled{region="north",node="a"}', values: '0x4 1x5' }
    alert_rule_test:
      - eval_time: 2m
        alertname: SkerryDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, region: north, node: a }
            exp_annotations:
              summary: 'a: the disk is full, and the node rejects writes that need space'
              runbook_url: docs/operations.md#skerrydiskfull
      - eval_time: 2m
        alertname: SkerryDiskExhausted
        exp_alerts: []
      - eval_time: 8m
        alertname: SkerryDiskExhausted
        exp_alerts:
          - exp_labels: { severity: critical, region: north, node: a }
            exp_annotations:
              summary: 'a: the reserve of the disk is used up, and the node stores nothing'
              runbook_url: docs/operations.md#skerrydiskexhausted
  - name: high p99 disk sync latency
    interval: 1m
    input_series:
      - { series: 'skerry_storage_sync_duration_seconds_bucket{region="north",node="a",le="0.05"}', values: '0+90x30' }
      - { series: 'skerry_storage_sync_duration_seconds_bucket{region="north",node="a",le="0.5"}', values: '0+100x30' }
      - { series: 'skerry_storage_sync_duration_seconds_bucket{region="north",node="a",le="+Inf"}', values: '0+100x30' }
    alert_rule_test:
      - eval_time: 20m
        alertname: SkerryDiskSlow
        exp_alerts:
          - exp_labels: { severity: warning, region: north, node: a }
            exp_annotations:
              summary: 'a: p99 disk sync latency is 455ms'
              runbook_url: docs/operations.md#skerrydiskslow
  - name: replication lag and frequent elections
    interval: 1m
    input_series:
      - { series: 'skerry_region_lag_seconds{region="north",node="a",remote_region="south",partition="0"}', values: '0 90x20' }
      - { series: 'skerry_partition_term{region="north",node="a",partition="0"}', values: '1+1x20' }
    alert_rule_test:
      - eval_time: 10m
        alertname: SkerryRegionLag
        exp_alerts:
          - exp_labels: { severity: warning, region: north, remote_region: south }
            exp_annotations:
              summary: 'north: replication lag behind south is 1m 30s'
              runbook_url: docs/operations.md#skerryregionlag
      - eval_time: 10m
        alertname: SkerryElections
        exp_alerts:
          - exp_labels: { severity: warning, region: north, partition: '0' }
            exp_annotations:
              summary: 'north: partition 0 had 10 leader elections in 15 minutes'
              runbook_url: docs/operations.md#skerryelections
  - name: calls rejected under overload
    interval: 1m
    input_series:
      - { series: 'skerry_admission_rejected_total{region="north",node="a",queue="client"}', values: '0+600x10' }
      - { series: 'skerry_admission_rejected_total{region="north",node="b",queue="client"}', values: '0+1x10' }
    alert_rule_test:
      - eval_time: 10m
        alertname: SkerryOverloaded
        exp_alerts:
          - exp_labels: { severity: warning, region: north, node: a }
            exp_annotations:
              summary: 'a is overloaded: calls wait for admission or are rejected'
              runbook_url: docs/operations.md#skerryoverloaded
  - name: an expiring certificate
    interval: 1m
    input_series:
      - { series: 'skerry_certificate_expiry_timestamp_seconds{region="north",node="a"}', values: '86460x5' }
      - { series: 'skerry_certificate_expiry_timestamp_seconds{region="north",node="b"}', values: '8640000x5' }
    alert_rule_test:
      - eval_time: 1m
        alertname: SkerryCertificateExpiring
        exp_alerts:
          - exp_labels: { severity: warning, region: north, node: a }
            exp_annotations:
              summary: 'a: its certificate or CA expires in 1d 0h 0m 0s'
              runbook_url: docs/operations.md#skerrycertificateexpiring
  - name: signing keys that cannot be fetched
    interval: 1m
    input_series:
      - { series: 'skerry_issuers_failing{region="north",node="a"}', values: '1x20' }
      - { series: 'skerry_issuers_failing{region="north",node="b"}', values: '0x10 1x10' }
    alert_rule_test:
      - eval_time: 16m
        alertname: SkerryIssuerKeys
        exp_alerts:
          - exp_labels: { severity: warning, region: north, node: a }
            exp_annotations:
              summary: 'a: cannot fetch the signing keys of an issuer'
              runbook_url: docs/operations.md#skerryissuerkeys
  - name: writes that another region has not confirmed
    interval: 1m
    input_series:
      - { series: 'skerry_region_unconfirmed_age_seconds{region="north",node="a",remote_region="south"}', values: '0+60x5' }
      - { series: 'skerry_region_unconfirmed_age_seconds{region="north",node="a",remote_region="west"}', values: '0.2x5' }
    alert_rule_test:
      - eval_time: 3m
        alertname: SkerryUnconfirmedWrites
        exp_alerts:
          - exp_labels: { severity: warning, region: north, remote_region: south }
            exp_annotations:
              summary: 'north: south has not confirmed its writes for 3m 0s'
              runbook_url: docs/operations.md#skerryunconfirmedwrites
  - name: a lasting refusal and a removal fire one alert for each region, but a brief refusal fires none
    interval: 1m
    input_series:
      - { series: 'skerry_region_strangers{region="north",node="a"}', values: '1x5' }
      - { series: 'skerry_region_duplicates{region="south",node="a"}', values: '1x5' }
      - { series: 'skerry_region_removed{region="east",node="a"}', values: '1x5' }
      - { series: 'skerry_region_strangers{region="north",node="b"}', values: '1x5' }
      - { series: 'skerry_region_duplicates{region="west",node="a"}', values: '0 0 0 1 0 0' }
    alert_rule_test:
      - eval_time: 3m
        alertname: SkerrySeparateCluster
        exp_alerts:
          - exp_labels: { severity: critical, region: north }
            exp_annotations:
              summary: 'north: a region of a separate cluster responds under a known name'
              runbook_url: docs/operations.md#skerryseparatecluster
      - eval_time: 3m
        alertname: SkerryDuplicateRegion
        exp_alerts:
          - exp_labels: { severity: critical, region: south }
            exp_annotations:
              summary: 'south: two regions of one name are running'
              runbook_url: docs/operations.md#skerryduplicateregion
      - eval_time: 3m
        alertname: SkerryRegionRemoved
        exp_alerts:
          - exp_labels: { severity: warning, region: east }
            exp_annotations:
              summary: 'east: this region was removed from its cluster, but is still running'
              runbook_url: docs/operations.md#skerryregionremoved
  - name: a region without a NATS stream fires one alert, but a short refusal fires none
    interval: 1m
    input_series:
      - { series: 'skerry_link_log_unavailable{region="north",node="a"}', values: '1x5' }
      - { series: 'skerry_link_log_unavailable{region="north",node="b"}', values: '1x5' }
      - { series: 'skerry_link_log_unavailable{region="south",node="c"}', values: '0 0 0 1 0 0' }
    alert_rule_test:
      - eval_time: 3m
        alertname: SkerryNatsStreamUnavailable
        exp_alerts:
          - exp_labels: { severity: warning, region: north }
            exp_annotations:
              summary: 'north: a NATS stream cannot be written or read; skerry status shows the cause'
              runbook_url: docs/operations.md#skerrynatsstreamunavailable
  - name: outcomes near their limit fire one alert for each region, but those that are dropped early fire none
    interval: 1m
    input_series:
      - { series: 'skerry_outcome_budget_used_ratio{region="north",node="a"}', values: '0.8x5' }
      - { series: 'skerry_outcome_budget_used_ratio{region="north",node="b"}', values: '0.9x5' }
      - { series: 'skerry_outcome_budget_used_ratio{region="south",node="c"}', values: '0.52x5' }
    alert_rule_test:
      - eval_time: 3m
        alertname: SkerryOutcomeBudget
        exp_alerts:
          - exp_labels: { severity: warning, region: north }
            exp_annotations:
              summary: 'north: the stored outcomes of writes take 90% of their limit'
              runbook_url: docs/operations.md#skerryoutcomebudget
  - name: timestamps in the future fire one alert for each region, but a small lead fires none
    interval: 1m
    input_series:
      - { series: 'skerry_timestamps_ahead_seconds{region="north",node="a"}', values: '86400x5' }
      - { series: 'skerry_timestamps_ahead_seconds{region="north",node="b"}', values: '86400x5' }
      - { series: 'skerry_timestamps_ahead_seconds{region="south",node="c"}', values: '30x5' }
    alert_rule_test:
      - eval_time: 3m
        alertname: SkerryTimestampsAhead
        exp_alerts:
          - exp_labels: { severity: warning, region: north }
            exp_annotations:
              summary: 'north: timestamps are 1d 0h 0m 0s in the future'
              runbook_url: docs/operations.md#skerrytimestampsahead
  - name: a wrong clock fires an alert only for its own region, even if that is the only one
    interval: 1m
    input_series:
      - { series: 'skerry_region_clock_offset_seconds{region="north",remote_region="south"}', values: '-31536000x5' }
      - { series: 'skerry_region_clock_offset_seconds{region="north",remote_region="east"}', values: '-31536000x5' }
      - { series: 'skerry_region_clock_offset_seconds{region="south",remote_region="north"}', values: '31536000x5' }
      - { series: 'skerry_region_clock_offset_seconds{region="south",remote_region="east"}', values: '0x5' }
      - { series: 'skerry_clock_time_seconds{region="south",node="c"}', values: '2+60x5' }
      - { series: 'skerry_clock_time_seconds{region="single",node="s"}', values: '31536000+60x5' }
    promql_expr_test:
      - expr: count by (alertname, region) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="SkerryRegionClock",region="north"}', value: 1 }
          - { labels: '{alertname="SkerryRegionClock",region="single"}', value: 1 }
  - name: expiry that stays behind fires an alert, but one burst does not
    interval: 1m
    input_series:
      - { series: 'skerry_expiry_lag_seconds{region="north",node="a"}', values: '0+20x8' }
      - { series: 'skerry_expiry_lag_seconds{region="south",node="c"}', values: '0x6 30 90' }
    promql_expr_test:
      - expr: count by (alertname, region) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="SkerryExpiryLag",region="north"}', value: 1 }
  - name: a halted replica fires an alert at once, which names its entry
    interval: 1m
    input_series:
      - series: 'skerry_halted_entry_info{region="north",node="a",partition="1",index="42",origin="south",keys="k"}'
        values: '1 1'
    alert_rule_test:
      - alertname: SkerryReplicaHalted
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, region: north, node: a, partition: '1', index: '42', origin: south, keys: k }
            exp_annotations:
              summary: 'a: partition 1 has halted before entry 42 (region of origin: south; keys: k)'
              runbook_url: docs/operations.md#skerryreplicahalted
  - name: replicas that differ fire one alert, which depends on whether one has stopped, and regions that differ fire another
    interval: 1m
    input_series:
      - { series: 'skerry_replicas_diverged{region="north",node="a"}', values: '1x3' }
      - { series: 'skerry_replicas_mismatched{region="north",node="a"}', values: '1x3' }
      - { series: 'skerry_replicas_diverged{region="north",node="b"}', values: '0x3' }
      - { series: 'skerry_replicas_mismatched{region="north",node="b"}', values: '1x3' }
      - { series: 'skerry_replicas_diverged{region="south",node="c"}', values: '0x3' }
      - { series: 'skerry_replicas_mismatched{region="south",node="c"}', values: '1x3' }
      - { series: 'skerry_region_values_mismatched{region="east",node="e"}', values: '1x3' }
      - { series: 'skerry_region_values_mismatched{region="south",node="c"}', values: '0x3' }
    promql_expr_test:
      - expr: count by (alertname, region) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="SkerryReplicaDiverged",region="north"}', value: 1 }
          - { labels: '{alertname="SkerryReplicasDiffer",region="south"}', value: 1 }
          - { labels: '{alertname="SkerryRegionValuesDiffer",region="east"}', value: 1 }
  - name: an overdue lease and stalled collection fire alerts, but a lease that is late once does not
    interval: 1m
    input_series:
      - { series: 'skerry_lease_overdue_seconds{region="north",node="a"}', values: '0+60x15' }
      - { series: 'skerry_lease_overdue_seconds{region="south",node="c"}', values: '0x14 30' }
      - { series: 'skerry_housekeeping_stalled_seconds{region="east",node="e"}', values: '90+60x15' }
      - { series: 'skerry_housekeeping_stalled_seconds{region="south",node="c"}', values: '0x14 30' }
    promql_expr_test:
      - expr: count by (alertname, region) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="SkerryLeaseOverdue",region="north"}', value: 1 }
          - { labels: '{alertname="SkerryHousekeepingStalled",region="east"}', value: 1 }
  - name: unhealthy instances fire one alert for each prefix, but other states and a short failure fire none
    interval: 1m
    input_series:
      - series: 'skerry_instances{region="north",node="a",prefix="shop/",state="unhealthy"}'
        values: '2x8 0x3'
      - series: 'skerry_instances{region="north",node="b",prefix="shop/",state="unhealthy"}'
        values: '2x3 stale'
      - series: 'skerry_instances{region="south",node="c",prefix="shop/",state="unhealthy"}'
        values: '2x8 0x3'
      - series: 'skerry_instances{region="north",node="a",state="unhealthy"}'
        values: '1x8 0x3'
      - series: 'skerry_instances{region="north",node="a",prefix="brief/",state="unhealthy"}'
        values: '0 0 0 1 1 1 1 0x4'
      - series: 'skerry_instances{region="north",node="a",prefix="fine/",state="healthy"}'
        values: '3x11'
      - series: 'skerry_instances{region="north",node="a",prefix="fine/",state="baking"}'
        values: '3x11'
      - series: 'skerry_instances{region="north",node="a",prefix="fine/",state="unknown"}'
        values: '3x11'
      - series: 'skerry_instances{region="north",node="a",prefix="fine/",state="unhealthy"}'
        values: '0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: SkerryInstancesUnhealthy
        exp_alerts: []
      - eval_time: 6m
        alertname: SkerryInstancesUnhealthy
        exp_alerts:
          - exp_labels: { severity: warning, prefix: shop/ }
            exp_annotations:
              summary: 'shop/: unhealthy instances: 2'
              runbook_url: docs/operations.md#skerryinstancesunhealthy
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'unnamed prefixes: unhealthy instances: 1'
              runbook_url: docs/operations.md#skerryinstancesunhealthy
      - eval_time: 10m
        alertname: SkerryInstancesUnhealthy
        exp_alerts: []
  - name: missing instances fire one alert for their prefix, but a restart fires none
    interval: 1m
    input_series:
      - series: 'skerry_instances_missing{region="north",node="a",prefix="shop/"}'
        values: '2x8 0x3'
      - series: 'skerry_instances_missing{region="south",node="c",prefix="shop/"}'
        values: '2x8 0x3'
      - series: 'skerry_instances_missing{region="north",node="a",prefix="restarted/"}'
        values: '0 0 0 1 1 1 1 0x4'
    alert_rule_test:
      - eval_time: 6m
        alertname: SkerryInstancesMissing
        exp_alerts:
          - exp_labels: { severity: warning, prefix: shop/ }
            exp_annotations:
              summary: 'shop/: missing instances: 2'
              runbook_url: docs/operations.md#skerryinstancesmissing
      - eval_time: 10m
        alertname: SkerryInstancesMissing
        exp_alerts: []
  - name: a version that keeps failing to start and a crash loop each fire one alert, but a start that succeeds on its retry fires none
    interval: 1m
    input_series:
      - series: 'skerry_instances_start_failed{region="north",node="a",prefix="shop/"}'
        values: '1 2 2 2 2 stale'
      - series: 'skerry_instances_start_failed{region="north",node="b",prefix="shop/"}'
        values: '1 2 2 2 2 stale'
      - series: 'skerry_instances_start_failed{region="north",node="a",prefix="retried/"}'
        values: '_ _ 1 1 stale'
      - series: 'skerry_instances_crash_looping{region="north",node="a",prefix="shop/"}'
        values: '3x4 stale'
    alert_rule_test:
      - eval_time: 3m
        alertname: SkerryInstancesStartFailed
        exp_alerts:
          - exp_labels: { severity: warning, prefix: shop/ }
            exp_annotations:
              summary: 'shop/: instances on which the stored version did not start: 2'
              runbook_url: docs/operations.md#skerryinstancesstartfailed
      - eval_time: 3m
        alertname: SkerryInstancesCrashLooping
        exp_alerts:
          - exp_labels: { severity: warning, prefix: shop/ }
            exp_annotations:
              summary: 'shop/: crash-looping instances: 3'
              runbook_url: docs/operations.md#skerryinstancescrashlooping
      - eval_time: 6m
        alertname: SkerryInstancesStartFailed
        exp_alerts: []
  - name: a vanished instance fires one alert until it is replaced, but a long deployment that kills and replaces its instances fires none
    interval: 30s
    input_series:
      - series: 'skerry_instances_vanished{region="north",node="a",prefix="shop/"}'
        values: '1x20 stale'
      - series: 'skerry_instances_vanished_timestamp_seconds{region="north",node="a",prefix="shop/"}'
        values: '100x20 stale'
      - series: 'skerry_instances_vanished{region="north",node="b",prefix="shop/"}'
        values: '1x20 stale'
      - series: 'skerry_instances_vanished_timestamp_seconds{region="north",node="b",prefix="shop/"}'
        values: '100x20 stale'
      - series: 'skerry_instances_vanished{region="north",node="a",prefix="deploying/"}'
        values: '2x30'
      - series: 'skerry_instances_vanished_timestamp_seconds{region="north",node="a",prefix="deploying/"}'
        values: '100+30x30'
    alert_rule_test:
      - eval_time: 4m
        alertname: SkerryInstancesVanished
        exp_alerts: []
      - eval_time: 6m
        alertname: SkerryInstancesVanished
        exp_alerts:
          - exp_labels: { severity: warning, prefix: shop/ }
            exp_annotations:
              summary: 'shop/: vanished instances: 1'
              runbook_url: docs/operations.md#skerryinstancesvanished
      - eval_time: 12m
        alertname: SkerryInstancesVanished
        exp_alerts: []
  - name: an unattended or failed rollout fires one alert, but a running, held, resumed or promptly aborted one fires none
    interval: 1m
    input_series:
      - series: 'skerry_rollouts_open{region="north",node="a",prefix="left/",state="unattended"}'
        values: '1x5 stale'
      - series: 'skerry_rollouts_open{region="south",node="c",prefix="left/",state="unattended"}'
        values: '1x5 stale'
      - series: 'skerry_rollouts_open{region="north",node="a",prefix="broken/",state="failed"}'
        values: '1x5 stale'
      - series: 'skerry_rollouts_open{region="south",node="c",prefix="broken/",state="failed"}'
        values: '1x5 stale'
      - series: 'skerry_rollouts_open{region="north",node="a",prefix="resumed/",state="unattended"}'
        values: '_ _ 1 1 stale'
      - series: 'skerry_rollouts_open{region="north",node="a",prefix="aborted/",state="failed"}'
        values: '_ _ _ 1 stale'
      - series: 'skerry_rollouts_open{region="north",node="a",prefix="running/",state="running"}'
        values: '1x8'
      - series: 'skerry_rollouts_open{region="north",node="a",prefix="held/",state="held"}'
        values: '1x8'
      - series: 'skerry_rollouts_open{region="north",node="a",prefix="unknown/",state="unknown"}'
        values: '1x8'
      - series: 'skerry_rollouts_open{region="north",node="a",state="unattended"}'
        values: '0x8'
      - series: 'skerry_rollouts_open{region="north",node="a",state="failed"}'
        values: '0x8'
    alert_rule_test:
      - eval_time: 3m
        alertname: SkerryRolloutUnattended
        exp_alerts:
          - exp_labels: { severity: warning, prefix: left/ }
            exp_annotations:
              summary: 'left/: a rollout is open, but its controller has stopped'
              runbook_url: docs/operations.md#skerryrolloutunattended
      - eval_time: 3m
        alertname: SkerryRolloutFailed
        exp_alerts:
          - exp_labels: { severity: warning, prefix: broken/ }
            exp_annotations:
              summary: 'broken/: a rollout has failed, and nobody has aborted it'
              runbook_url: docs/operations.md#skerryrolloutfailed
      - eval_time: 7m
        alertname: SkerryRolloutUnattended
        exp_alerts: []
      - eval_time: 7m
        alertname: SkerryRolloutFailed
        exp_alerts: []
  - name: agents that have lost contact or never had any fire one alert for each job, but a short outage fires none
    interval: 1m
    input_series:
      - series: 'skerry_agent_repairs_total{job="shop",instance="lost"}'
        values: '0x10'
      - series: 'skerry_agent_last_contact_timestamp_seconds{job="shop",instance="lost"}'
        values: '0x7 480+60x2'
      - series: 'skerry_agent_repairs_total{job="shop",instance="never"}'
        values: '0x10'
      - series: 'skerry_agent_last_contact_timestamp_seconds{job="shop",instance="never"}'
        values: '_x8 480+60x2'
      - series: 'skerry_agent_repairs_total{job="shop",instance="fine"}'
        values: '0x10'
      - series: 'skerry_agent_last_contact_timestamp_seconds{job="shop",instance="fine"}'
        values: '0+60x10'
      - series: 'skerry_agent_repairs_total{job="search",instance="brief"}'
        values: '0x10'
      - series: 'skerry_agent_last_contact_timestamp_seconds{job="search",instance="brief"}'
        values: '0+60x3 180x2 420+60x3'
    alert_rule_test:
      - eval_time: 3m
        alertname: SkerryAgentsDisconnected
        exp_alerts: []
      - eval_time: 6m
        alertname: SkerryAgentsDisconnected
        exp_alerts:
          - exp_labels: { severity: warning, job: shop }
            exp_annotations:
              summary: 'shop: agents without contact with Skerry: 2'
              runbook_url: docs/operations.md#skerryagentsdisconnected
      - eval_time: 9m
        alertname: SkerryAgentsDisconnected
        exp_alerts: []
