# Prometheus alert rules for norn. The names of jobs and the times are starting points.
# alerts.md in norn's manual says what to do about each alert.
# The parent of a local cluster exports the figures of its nodes with the label `node`.
groups:
  - name: norn
    rules:
      - alert: NornDown
        expr: up{job="norn"} == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not answer"}
      - alert: NornLocalNodeDown
        expr: norn_local_nodes_running < norn_local_nodes or increase(norn_local_node_restarts_total[5m]) > 2
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "A node of the local cluster at {{ $labels.instance }} does not run, or keeps ending"}
      - alert: NornClusterDown
        expr: norn_cluster_ok == 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} serves no slots of its cluster"}
      - alert: NornSlotsUncovered
        expr: max(norn_cluster_slots_assigned - norn_cluster_slots_ok) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Slots are without a working owner"}
      # More primaries hold a lease for writes than there are shards.
      # If one job has several clusters, give their targets a label `cluster`.
      - alert: NornTwoPrimaries
        expr: count by (job, namespace, cluster) (norn_cluster_lease_seconds > 0 and norn_cluster_ok == 1 and norn_cluster_own_votes > 0) > max by (job, namespace, cluster) (norn_cluster_shards)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Two primaries take writes for the same slots: see norn-server --status"}
      - alert: NornReplicaDisconnected
        expr: norn_primary_link_up == 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} does not follow its primary"}
      - alert: NornReplicaLagging
        expr: norn_replica_lag_seconds > 10
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "Replica {{ $labels.replica }} has acknowledged nothing for {{ $value }} s"}
      # The replica lacks more than its primary has written in the last minute.
      - alert: NornReplicaBehind
        expr: norn_replica_behind_bytes > ignoring (replica) group_left () delta(norn_replication_offset_bytes[1m])
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "Replica {{ $labels.replica }} is over a minute behind, and a failover would lose those writes"}
      # A lag of -1 is not known.
      - alert: NornStandbyBehind
        expr: norn_standby_lag_seconds > 60 or norn_standby_lag_seconds == -1 or norn_standby_behind_seconds > 60 or norn_standby_behind_seconds == -1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The standby {{ with $labels.standby }}{{ . }} of {{ end }}{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} is over a minute behind, or its lag is not known"}
      - alert: NornCertificateExpiresSoon
        expr: norn_tls_certificate_expires_in_seconds < 30 * 86400 unless norn_tls_certificate_expires_in_seconds < 7 * 86400
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} expires within 30 days"}
      - alert: NornCertificateExpires
        expr: norn_tls_certificate_expires_in_seconds < 7 * 86400
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} expires within 7 days, or has expired"}
      - alert: NornPersistenceFailing
        expr: norn_last_save_ok == 0 or norn_aof_last_write_ok == 0 or norn_aof_last_rewrite_ok == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} cannot write its data to disk"}
      - alert: NornMemoryNearLimit
        expr: norn_memory_max_bytes > 0 and norn_memory_used_bytes / norn_memory_max_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} uses more than 90% of maxmemory"}
      # A group that evicts is always near its cap, and so is its copy on a replica.
      - alert: NornKeyGroupNearCap
        expr: norn_key_group_memory_bytes / (norn_key_group_max_bytes > 0) > 0.9 unless norn_key_group_evicted_keys_total > 0 unless on (job, instance, node) norn_primary_link_up
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The key group {{ $labels.group }} on {{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} uses more than 90% of its cap"}
      - alert: NornKeyGroupFull
        expr: norn_key_group_full == 1 or increase(norn_key_group_rejected_writes_total[5m]) > 0
        labels: {severity: critical}
        annotations: {summary: "The key group {{ $labels.group }} on {{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} refuses writes at its cap"}
      - alert: NornConnectionsRefused
        expr: increase(norn_connections_rejected_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} refuses clients (maxclients, protected mode, a full metrics-port)"}
      - alert: NornFailovers
        expr: increase(norn_cluster_elections_won_total[15m]) > 2
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} took its shard over {{ $value }} times in 15 minutes"}
      - alert: NornNoMajority
        expr: norn_cluster_votes_reachable < norn_cluster_votes_needed
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} reaches only {{ $value }} votes, too few for a failover"}
      - alert: NornSinglePointOfFailure
        expr: max by (job, namespace) (norn_cluster_fatal_nodes + norn_cluster_fatal_hosts + norn_cluster_fatal_zones) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "The loss of one node, host or zone would stop a shard: see norn-server --status"}
      - alert: NornFilesSetAside
        # Nodes of 0.7.0 have only the second metric.
        expr: norn_aside_files > 0 or norn_cluster_aside_files > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} may have the only copy of some writes in files named *.aside-*"}
      - alert: NornDiskStalled
        expr: norn_cluster_disk_stalled == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The disk of {{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} takes no writes"}
      - alert: NornElasticNearMost
        expr: norn_elastic_capacity_ratio >= 0.8
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The cluster will soon need more shards than elastic-shards allows"}
      - alert: NornElasticLacksNodes
        expr: norn_elastic_nodes < norn_elastic_nodes_wanted or norn_elastic_provider_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The controller does not get the nodes that it wants: see CLUSTER ELASTIC STATUS"}
      - alert: NornElasticHotSlot
        expr: norn_elastic_hot_slot >= 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Slot {{ $value }} is too large or too busy for one shard: CLUSTER ELASTIC STATUS names its keys"}
      - alert: NornElasticNoController
        expr: max by (job) (norn_elastic_controller) == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "No node runs the controller"}
      - alert: NornSyncWritesRefused
        expr: norn_sync_writes_refused == 1
        for: 10s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} refuses writes: see sync_state in INFO replication"}
      - alert: NornSyncSingleCopy
        expr: norn_sync_member == 1 and norn_sync_replicas == 0 unless norn_sync_shard_replicas == 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} has the only copy of its acknowledged writes"}
      - alert: NornSyncLagging
        expr: norn_sync_lag_seconds > 1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} has writes that wait {{ $value }} s for their commit"}
      - alert: NornSyncUncommitted
        expr: increase(norn_sync_uncommitted_errors_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} has answered writes with UNCOMMITTED"}
      - alert: NornMemoryFragmented
        expr: norn_memory_fragmentation_ratio > 1.5 and norn_memory_fragmentation_bytes > 100e6
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} holds memory that it does not use: see activedefrag"}
      - alert: NornRequestsOutOfMemory
        expr: increase(norn_requests_rejected_memory_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} ends requests at maxmemory or maxmemory-request"}
      - alert: NornSearchRebuilding
        expr: norn_search_rebuilding_indexes > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} still rebuilds search indexes, and is not ready"}
      - alert: NornSearchBackfillPaused
        expr: norn_search_paused_backfills > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} lacks the memory to complete a search index"}
      - alert: NornSearchQueriesFailing
        expr: increase(norn_search_query_timeouts_total[5m]) > 0 or increase(norn_search_partial_replies_total[5m]) > 0 or increase(norn_search_shard_failures_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} answers search queries late or in part"}
      - alert: NornArchiveBehind
        expr: norn_archive_lag_seconds > 60
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} has writes that its archive cannot restore: see archive_last_error in INFO"}
      - alert: NornArchiveGap
        expr: increase(norn_archive_gaps_total[1h]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} has left a gap in its archive: the store is too slow for archive-buffer"}
      - alert: NornArchiveFailing
        expr: increase(norn_archive_errors_total[15m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} keeps getting errors from its archive's store"}
      - alert: NornArchiveShared
        expr: norn_archive_other_owners > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} shares its archive with another server or cluster, or with lost data: see norn-server --list"}
      - alert: NornArchiveMarksMissed
        expr: increase(norn_archive_marks_missed_total[30m]) > 10
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} skips automatic marks, so its archive has few moments of all shards"}
      - alert: NornSearchIndexingFailures
        expr: increase(norn_search_indexing_failures_total[15m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} has documents that do not fit their index: see FT.INFO"}
      - alert: NornSeriesGrowing
        expr: norn_timeseries_series > 100000 and norn_timeseries_series > 2 * (norn_timeseries_series offset 1d)
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} has twice as many time series as a day ago"}
      - alert: NornRemoteWritesDropped
        expr: increase(norn_remote_write_dropped_requests_total[5m]) > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} refuses samples that Prometheus does not send again"}
      - alert: NornRemoteWritesDeferred
        expr: increase(norn_remote_write_deferred_requests_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} keeps asking Prometheus to repeat its writes"}
      - alert: NornRemoteReadsFailing
        expr: increase(norn_remote_read_failed_requests_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }}{{ with $labels.node }} ({{ . }}){{ end }} fails remote reads, so PromQL results lack its series"}
