# Prometheus alert rules for brokers that are scraped as the job "wasmill". See docs/deployment.md.
groups:
  - name: wasmill-cluster
    rules:
      - alert: WasmillBrokerDown
        expr: up{job="wasmill"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Broker {{ $labels.instance }} does not respond
          description: Check the process and its log.
      - alert: WasmillBrokerNotReady
        expr: wasmill_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Broker {{ $labels.instance }} is not ready
          description: GET /readyz states the reason.
      - alert: WasmillBrokerFenced
        expr: wasmill_metadata_fenced == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Broker {{ $labels.instance }} has no metadata lease and refuses writes
          description: Check its disk and its connections to the other brokers.
      - alert: WasmillBrokerUnreachable
        expr: wasmill_cluster_unreachable_brokers > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Broker {{ $labels.instance }} cannot reach another broker
          description: Run 'wasmill cluster status'.
      - alert: WasmillQuorumLost
        expr: wasmill_cluster_leaderless_groups > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Partitions or metadata on {{ $labels.instance }} have no leader
          description: Start the missing brokers.
      - alert: WasmillUnderReplicated
        expr: wasmill_cluster_under_replicated_partitions > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Partitions led by {{ $labels.instance }} have too few in-sync replicas
          description: Run 'wasmill cluster status'.
      - alert: WasmillReplicaFailing
        expr: wasmill_cluster_failing_replicas > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Replicas on {{ $labels.instance }} are damaged, stopped or not open
          description: Run 'wasmill status' and check the disk.
  - name: wasmill-resources
    rules:
      - alert: WasmillDiskFull
        expr: wasmill_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} is full
          description: Enlarge the disk, delete topics or lower their retention.
      - alert: WasmillDiskFilling
        expr: predict_linear(wasmill_disk_free_bytes[1h], 6 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within six hours
          description: Enlarge the disk, delete topics or lower their retention.
      - alert: WasmillOverloaded
        expr: sum without (operation, code) (rate(wasmill_errors_total{code="OVERLOADED"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Broker {{ $labels.instance }} keeps refusing requests for lack of memory
          description: Raise its memory limit or add brokers.
      - alert: WasmillCertificateExpiring
        expr: wasmill_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.setting }} certificate of {{ $labels.instance }} expires within 14 days
          description: Replace the file; the broker reloads it.
      - alert: WasmillErasureOverdue
        expr: wasmill_log_overdue_erasures > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Broker {{ $labels.instance }} has missed the deadline for erasure in a topic
          description: Deleted values may still be stored. 'wasmill status' shows the topic, the cause and the remedy.
      # Brokers export no age before the first backup. One that was away reports an older backup until it catches up.
      - alert: WasmillBackupOld
        expr: min without (instance, pod, node) (wasmill_backup_age_seconds) > 26 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The last complete backup is older than 26 hours
          description: Run 'wasmill backup create' and read its error. An incomplete backup does not count.
  - name: wasmill-processing
    rules:
      - alert: WasmillGroupLagGrowing
        expr: deriv(sum without (instance, pod, node, partition) (wasmill_group_lag)[15m:1m]) > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Group {{ $labels.group }} is falling behind on {{ $labels.topic }}
          description: Run 'wasmill group get'. Add or restart consumers.
      # These two rules fire for a lag that grows, and for a large one that does not shrink.
      - alert: WasmillDerivationLagging
        expr: >-
          deriv(sum without (instance, pod, node, partition) (wasmill_derivation_lag)[15m:1m]) > 1
          or (sum without (instance, pod, node, partition) (wasmill_derivation_lag) > 100000
          and deriv(sum without (instance, pod, node, partition) (wasmill_derivation_lag)[15m:1m]) >= 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Derivation {{ $labels.derivation }} is falling behind
          description: Run 'wasmill derive get {{ $labels.derivation }}'. Resume it, or add partitions, before retention deletes its unread records.
      - alert: WasmillSinkLagging
        expr: >-
          deriv(sum without (instance, pod, node) (wasmill_sink_lag)[15m:1m]) > 1
          or (sum without (instance, pod, node) (wasmill_sink_lag) > 100000
          and deriv(sum without (instance, pod, node) (wasmill_sink_lag)[15m:1m]) >= 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Sink {{ $labels.sink }} is falling behind
          description: Run 'wasmill sink get {{ $labels.sink }}'. Check its destination before retention deletes its undelivered records.
      - alert: WasmillQueueBacklogGrowing
        expr: deriv(sum without (instance, pod, node) (wasmill_queue_backlog{state="available"})[15m:1m]) > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The backlog of queue {{ $labels.queue }} is growing
          description: Add workers or raise the queue's max_pending.
      - alert: WasmillTransactionStuck
        expr: wasmill_transactions_oldest_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A transaction on {{ $labels.instance }} blocks consumers
          description: Run 'wasmill transaction list --open'.
      - alert: WasmillDerivationFailing
        expr: >-
          max without (instance, pod, node, partition) (wasmill_derivation_failing) == 1
          unless max without (instance, pod, node) (wasmill_derivation_halted) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Derivation {{ $labels.derivation }} is failing
          description: Run 'wasmill derive get'.
      # These two rules use gauges, because increase() misses records that are discarded before a series' first scrape.
      # The range keeps them firing while a broker restarts.
      - alert: WasmillRecordsDiscarded
        expr: max without (instance, pod, node) (max_over_time(wasmill_transform_discarding[5m])) == 1
        labels: {severity: critical}
        annotations:
          summary: The {{ $labels.kind }} {{ $labels.name }} has discarded records
          description: Run 'wasmill status' for the last reason and the remedy.
      - alert: WasmillDerivationHalted
        expr: max without (instance, pod, node) (max_over_time(wasmill_derivation_halted[5m])) == 1
        labels: {severity: warning}
        annotations:
          summary: Derivation {{ $labels.derivation }} has paused itself
          description: Run 'wasmill status' for the reason. Resume the derivation before retention deletes its unread records.
      - alert: WasmillTableUnavailable
        expr: wasmill_table_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Stages cannot read table {{ $labels.table }} on {{ $labels.instance }}
          description: Run 'wasmill table get'.
      - alert: WasmillTierStoreFailing
        expr: max without (partition) (wasmill_tier_failing) == 1
        for: 3m # a failed read is reported for five minutes
        labels: {severity: warning}
        annotations:
          summary: The tier store fails for topic {{ $labels.topic }} on {{ $labels.instance }}
          description: Run 'wasmill topic describe', or read this broker's log. Its disk fills until the store works.
      - alert: WasmillTierUploadsLagging
        expr: max without (instance, pod, node) (wasmill_tier_upload_lag_bytes) > 256 * 1024 * 1024
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Uploads of {{ $labels.topic }}/{{ $labels.partition }} to the tier store are behind
          description: Check the store, --tier-upload-rate and open transactions. Segments stay on disk until they are uploaded.
      - alert: WasmillLinkLagging
        expr: sum without (instance, pod, node) (wasmill_link_lag) > 100000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Link {{ $labels.link }} is behind its source in topic {{ $labels.topic }}
          description: Run 'wasmill link get {{ $labels.link }}'. Look for an open transaction at the source.
      - alert: WasmillLinkSkippedRecords
        expr: sum without (instance, pod, node) (wasmill_link_skipped_total) > max_over_time(sum without (instance, pod, node) (wasmill_link_skipped_total)[1h:1m] offset 1h)
        labels: {severity: critical}
        annotations:
          summary: The source deleted records of topic {{ $labels.topic }} before link {{ $labels.link }} copied them
          description: Run 'wasmill link get {{ $labels.link }}' for the offsets, and raise the source's retention.
      - alert: WasmillConnectorStopped
        expr: max without (instance, pod, node, state) (wasmill_connector_state{state=~"failing|halted"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.kind }} {{ $labels.name }} is failing or halted
          description: Run 'wasmill status' for the reason.
      - alert: WasmillSourceRefusing
        expr: >-
          sum without (instance, pod, node, outcome) (increase(wasmill_source_requests_total{outcome=~"unverified|rejected|failed"}[30m])) > 0
          unless sum without (instance, pod, node, outcome) (increase(wasmill_source_requests_total{outcome=~"stored|duplicate|filtered"}[30m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Source {{ $labels.source }} has refused all of its recent webhooks
          description: Run 'wasmill source get' for the last refusal.
      - alert: WasmillSinkSkippedRecords
        expr: max without (instance, pod, node) (wasmill_sink_skipping) == 1
        labels: {severity: warning}
        annotations:
          summary: Records were deleted before sink {{ $labels.sink }} delivered them
          description: Run 'wasmill sink get', and raise the topic's retention.
      - alert: WasmillSinkDeadLetters
        expr: sum without (instance, pod, node, outcome) (increase(wasmill_sink_records_total{outcome="dead_lettered"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The destination of sink {{ $labels.sink }} refuses records
          description: Run 'wasmill dead-letter list' on its dead-letter topic.
      - alert: WasmillCircuitBreakerOpen
        expr: wasmill_module_breakers_open > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Module {{ $labels.module }} fails on every record on {{ $labels.instance }}
          description: Run 'wasmill module logs'. Fix the module or roll back its pipeline.
