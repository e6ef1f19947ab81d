# promtool test rules: each alert is pending for its "for" period, then fires for b1 and not for the healthy "ok".
rule_files: [../../../docs/deploy/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: WasmillBrokerDown
    interval: 1m
    input_series:
      - series: up{job="wasmill", instance="b1"}
        values: 0x400
      - series: up{job="wasmill", instance="ok"}
        values: 1x400
    alert_rule_test:
      - {alertname: WasmillBrokerDown, eval_time: 1m}
      - alertname: WasmillBrokerDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: warning}
            exp_annotations:
              summary: Broker b1 does not respond
              description: Check the process and its log.
  - name: WasmillBrokerNotReady
    interval: 1m
    input_series:
      - series: wasmill_ready{job="wasmill", instance="b1"}
        values: 0x400
      - series: wasmill_ready{job="wasmill", instance="ok"}
        values: 1x400
    alert_rule_test:
      - {alertname: WasmillBrokerNotReady, eval_time: 9m}
      - alertname: WasmillBrokerNotReady
        eval_time: 12m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: warning}
            exp_annotations:
              summary: Broker b1 is not ready
              description: GET /readyz states the reason.
  - name: WasmillBrokerFenced
    interval: 1m
    input_series:
      - series: wasmill_metadata_fenced{job="wasmill", instance="b1"}
        values: 1x400
      - series: wasmill_metadata_fenced{job="wasmill", instance="ok"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillBrokerFenced, eval_time: 0m}
      - alertname: WasmillBrokerFenced
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: critical}
            exp_annotations:
              summary: Broker b1 has no metadata lease and refuses writes
              description: Check its disk and its connections to the other brokers.
  - name: WasmillBrokerUnreachable
    interval: 1m
    input_series:
      - series: wasmill_cluster_unreachable_brokers{job="wasmill", instance="b1"}
        values: 1x400
      - series: wasmill_cluster_unreachable_brokers{job="wasmill", instance="ok"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillBrokerUnreachable, eval_time: 4m}
      - alertname: WasmillBrokerUnreachable
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: warning}
            exp_annotations:
              summary: Broker b1 cannot reach another broker
              description: Run 'wasmill cluster status'.
  - name: WasmillQuorumLost
    interval: 1m
    input_series:
      - series: wasmill_cluster_leaderless_groups{job="wasmill", instance="b1"}
        values: 2x400
      - series: wasmill_cluster_leaderless_groups{job="wasmill", instance="ok"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillQuorumLost, eval_time: 0m}
      - alertname: WasmillQuorumLost
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: critical}
            exp_annotations:
              summary: Partitions or metadata on b1 have no leader
              description: Start the missing brokers.
  - name: WasmillUnderReplicated
    interval: 1m
    input_series:
      - series: wasmill_cluster_under_replicated_partitions{job="wasmill", instance="b1"}
        values: 2x400
      - series: wasmill_cluster_under_replicated_partitions{job="wasmill", instance="ok"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillUnderReplicated, eval_time: 9m}
      - alertname: WasmillUnderReplicated
        eval_time: 12m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: warning}
            exp_annotations:
              summary: Partitions led by b1 have too few in-sync replicas
              description: Run 'wasmill cluster status'.
  - name: WasmillReplicaFailing
    interval: 1m
    input_series:
      - series: wasmill_cluster_failing_replicas{job="wasmill", instance="b1"}
        values: 1x400
      - series: wasmill_cluster_failing_replicas{job="wasmill", instance="ok"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillReplicaFailing, eval_time: 1m}
      - alertname: WasmillReplicaFailing
        eval_time: 4m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: critical}
            exp_annotations:
              summary: Replicas on b1 are damaged, stopped or not open
              description: Run 'wasmill status' and check the disk.
  - name: WasmillDiskFull
    interval: 1m
    input_series:
      - series: wasmill_disk_full{job="wasmill", instance="b1"}
        values: 1x400
      - series: wasmill_disk_full{job="wasmill", instance="ok"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillDiskFull, eval_time: 0m}
      - alertname: WasmillDiskFull
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: critical}
            exp_annotations:
              summary: The disk of b1 is full
              description: Enlarge the disk, delete topics or lower their retention.
  - name: WasmillDiskFilling
    interval: 1m
    input_series:
      - series: wasmill_disk_free_bytes{job="wasmill", instance="b1"}
        values: 100000-500x200
      - series: wasmill_disk_free_bytes{job="wasmill", instance="ok"}
        values: 100000-10x400
    alert_rule_test:
      - {alertname: WasmillDiskFilling, eval_time: 29m}
      - alertname: WasmillDiskFilling
        eval_time: 32m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: warning}
            exp_annotations:
              summary: The disk of b1 will be full within six hours
              description: Enlarge the disk, delete topics or lower their retention.
  - name: WasmillOverloaded
    interval: 1m
    input_series:
      - series: wasmill_errors_total{job="wasmill", instance="b1", code="OVERLOADED", operation="http"}
        values: 0+5x400
      - series: wasmill_errors_total{job="wasmill", instance="ok", code="OVERLOADED", operation="http"}
        values: 7x400
    alert_rule_test:
      - {alertname: WasmillOverloaded, eval_time: 9m}
      - alertname: WasmillOverloaded
        eval_time: 12m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: warning}
            exp_annotations:
              summary: Broker b1 keeps refusing requests for lack of memory
              description: Raise its memory limit or add brokers.
  - name: WasmillCertificateExpiring
    interval: 1m
    input_series:
      - series: wasmill_tls_certificate_expiry_timestamp_seconds{job="wasmill", instance="b1", setting="tls-cert"}
        values: 1200000x400
      - series: wasmill_tls_certificate_expiry_timestamp_seconds{job="wasmill", instance="ok", setting="tls-cert"}
        values: 1300000x400
    alert_rule_test:
      - {alertname: WasmillCertificateExpiring, eval_time: 4m}
      - alertname: WasmillCertificateExpiring
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, setting: tls-cert, severity: warning}
            exp_annotations:
              summary: The tls-cert certificate of b1 expires within 14 days
              description: Replace the file; the broker reloads it.
  - name: WasmillErasureOverdue
    interval: 1m
    input_series:
      - series: wasmill_log_overdue_erasures{job="wasmill", instance="b1"}
        values: 1x400
      - series: wasmill_log_overdue_erasures{job="wasmill", instance="ok"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillErasureOverdue, eval_time: 4m}
      - alertname: WasmillErasureOverdue
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: warning}
            exp_annotations:
              summary: Broker b1 has missed the deadline for erasure in a topic
              description: Deleted values may still be stored. 'wasmill status' shows the topic, the cause and the remedy.
  - name: WasmillBackupOld
    interval: 1m
    input_series:
      - series: wasmill_backup_age_seconds{job="wasmill", instance="b1"}
        values: 93601+60x400
      - series: wasmill_backup_age_seconds{job="ok", instance="away"}
        values: 93601+60x400
      - series: wasmill_backup_age_seconds{job="ok", instance="ok"}
        values: 0+60x400
    alert_rule_test:
      - {alertname: WasmillBackupOld, eval_time: 14m}
      - alertname: WasmillBackupOld
        eval_time: 17m
        exp_alerts:
          - exp_labels: {job: wasmill, severity: warning}
            exp_annotations:
              summary: The last complete backup is older than 26 hours
              description: Run 'wasmill backup create' and read its error. An incomplete backup does not count.
  - name: WasmillGroupLagGrowing
    interval: 1m
    input_series:
      - series: wasmill_group_lag{job="wasmill", instance="b1", group="g", topic="t", partition="0"}
        values: 0+600x400
      - series: wasmill_group_lag{job="wasmill", instance="ok", group="ok", topic="t", partition="0"}
        values: 9000x400
    alert_rule_test:
      - {alertname: WasmillGroupLagGrowing, eval_time: 29m}
      - alertname: WasmillGroupLagGrowing
        eval_time: 32m
        exp_alerts:
          - exp_labels: {job: wasmill, group: g, topic: t, severity: warning}
            exp_annotations:
              summary: Group g is falling behind on t
              description: Run 'wasmill group get'. Add or restart consumers.
  - name: WasmillDerivationLagging
    interval: 1m
    input_series:
      - series: wasmill_derivation_lag{job="wasmill", instance="b1", derivation="growing", partition="0"}
        values: 0+600x400
      - series: wasmill_derivation_lag{job="wasmill", instance="b1", derivation="stuck", partition="0"}
        values: 200000x400
      - series: wasmill_derivation_lag{job="wasmill", instance="b1", derivation="steady", partition="0"}
        values: 9000x400
      - series: wasmill_derivation_lag{job="wasmill", instance="b1", derivation="catching-up", partition="0"}
        values: 900000-1000x400
    alert_rule_test:
      - {alertname: WasmillDerivationLagging, eval_time: 29m}
      - alertname: WasmillDerivationLagging
        eval_time: 32m
        exp_alerts:
          - exp_labels: {job: wasmill, derivation: growing, severity: warning}
            exp_annotations:
              summary: Derivation growing is falling behind
              description: Run 'wasmill derive get growing'. Resume it, or add partitions, before retention deletes its unread records.
          - exp_labels: {job: wasmill, derivation: stuck, severity: warning}
            exp_annotations:
              summary: Derivation stuck is falling behind
              description: Run 'wasmill derive get stuck'. Resume it, or add partitions, before retention deletes its unread records.
  - name: WasmillSinkLagging
    interval: 1m
    input_series:
      - series: wasmill_sink_lag{job="wasmill", instance="b1", sink="growing"}
        values: 0+600x400
      - series: wasmill_sink_lag{job="wasmill", instance="b1", sink="stuck"}
        values: 200000x400
      - series: wasmill_sink_lag{job="wasmill", instance="b1", sink="steady"}
        values: 9000x400
      - series: wasmill_sink_lag{job="wasmill", instance="b1", sink="catching-up"}
        values: 900000-1000x400
    alert_rule_test:
      - {alertname: WasmillSinkLagging, eval_time: 29m}
      - alertname: WasmillSinkLagging
        eval_time: 32m
        exp_alerts:
          - exp_labels: {job: wasmill, sink: growing, severity: warning}
            exp_annotations:
              summary: Sink growing is falling behind
              description: Run 'wasmill sink get growing'. Check its destination before retention deletes its undelivered records.
          - exp_labels: {job: wasmill, sink: stuck, severity: warning}
            exp_annotations:
              summary: Sink stuck is falling behind
              description: Run 'wasmill sink get stuck'. Check its destination before retention deletes its undelivered records.
  - name: WasmillQueueBacklogGrowing
    interval: 1m
    input_series:
      - series: wasmill_queue_backlog{job="wasmill", instance="b1", queue="q", state="available"}
        values: 0+600x400
      - series: wasmill_queue_backlog{job="wasmill", instance="ok", queue="ok", state="available"}
        values: 9000x400
    alert_rule_test:
      - {alertname: WasmillQueueBacklogGrowing, eval_time: 29m}
      - alertname: WasmillQueueBacklogGrowing
        eval_time: 32m
        exp_alerts:
          - exp_labels: {job: wasmill, queue: q, state: available, severity: warning}
            exp_annotations:
              summary: The backlog of queue q is growing
              description: Add workers or raise the queue's max_pending.
  - name: WasmillTransactionStuck
    interval: 1m
    input_series:
      - series: wasmill_transactions_oldest_seconds{job="wasmill", instance="b1"}
        values: 400+60x400
      - series: wasmill_transactions_oldest_seconds{job="wasmill", instance="ok"}
        values: 60x400
    alert_rule_test:
      - {alertname: WasmillTransactionStuck, eval_time: 4m}
      - alertname: WasmillTransactionStuck
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, severity: warning}
            exp_annotations:
              summary: A transaction on b1 blocks consumers
              description: Run 'wasmill transaction list --open'.
  - name: WasmillDerivationFailing
    interval: 1m
    input_series:
      - series: wasmill_derivation_failing{job="wasmill", instance="b1", derivation="d", partition="0"}
        values: 1x400
      - series: wasmill_derivation_failing{job="wasmill", instance="ok", derivation="ok", partition="0"}
        values: 0x400
      - series: wasmill_derivation_halted{job="wasmill", instance="b1", derivation="d"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillDerivationFailing, eval_time: 4m}
      - alertname: WasmillDerivationFailing
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: wasmill, derivation: d, severity: warning}
            exp_annotations:
              summary: Derivation d is failing
              description: Run 'wasmill derive get'.
  - name: WasmillTableUnavailable
    interval: 1m
    input_series:
      - series: wasmill_table_ready{job="wasmill", instance="b1", table="t"}
        values: 0x400
      - series: wasmill_table_ready{job="wasmill", instance="ok", table="t"}
        values: 1x400
    alert_rule_test:
      - {alertname: WasmillTableUnavailable, eval_time: 4m}
      - alertname: WasmillTableUnavailable
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, table: t, severity: critical}
            exp_annotations:
              summary: Stages cannot read table t on b1
              description: Run 'wasmill table get'.
  - name: WasmillLinkLagging
    interval: 1m
    input_series:
      - series: wasmill_link_lag{job="wasmill", instance="b1", link="l", topic="t"}
        values: 60000x400
      - series: wasmill_link_lag{job="wasmill", instance="b2", link="l", topic="t"}
        values: 60000x400
      - series: wasmill_link_lag{job="wasmill", instance="b1", link="l", topic="ok"}
        values: 60000x400
    alert_rule_test:
      - {alertname: WasmillLinkLagging, eval_time: 14m}
      - alertname: WasmillLinkLagging
        eval_time: 17m
        exp_alerts:
          - exp_labels: {job: wasmill, link: l, topic: t, severity: warning}
            exp_annotations:
              summary: Link l is behind its source in topic t
              description: Run 'wasmill link get l'. Look for an open transaction at the source.
  - name: WasmillLinkSkippedRecords
    interval: 1m
    input_series:
      - series: wasmill_link_skipped_total{job="wasmill", instance="b1", link="l", topic="t"}
        values: 0x150 7x250
      - series: wasmill_link_skipped_total{job="wasmill", instance="b1", link="l", topic="moved"}
        values: 7x150 0x250
      - series: wasmill_link_skipped_total{job="wasmill", instance="b2", link="l", topic="moved"}
        values: 0x150 7x250
    alert_rule_test:
      - {alertname: WasmillLinkSkippedRecords, eval_time: 140m}
      - alertname: WasmillLinkSkippedRecords
        eval_time: 155m
        exp_alerts:
          - exp_labels: {job: wasmill, link: l, topic: t, severity: critical}
            exp_annotations:
              summary: The source deleted records of topic t before link l copied them
              description: Run 'wasmill link get l' for the offsets, and raise the source's retention.
      - {alertname: WasmillLinkSkippedRecords, eval_time: 300m}
  - name: WasmillConnectorStopped
    interval: 1m
    input_series:
      - series: wasmill_connector_state{job="wasmill", instance="b1", kind="sink", name="s", state="failing"}
        values: 1x400
      - series: wasmill_connector_state{job="wasmill", instance="b2", kind="sink", name="s", state="running"}
        values: 1x400
      - series: wasmill_connector_state{job="wasmill", instance="b1", kind="link", name="ok", state="paused"}
        values: 1x400
    alert_rule_test:
      - {alertname: WasmillConnectorStopped, eval_time: 4m}
      - alertname: WasmillConnectorStopped
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: wasmill, kind: sink, name: s, severity: warning}
            exp_annotations:
              summary: The sink s is failing or halted
              description: Run 'wasmill status' for the reason.
  - name: WasmillSourceRefusing
    interval: 1m
    input_series:
      - series: wasmill_source_requests_total{job="wasmill", instance="b1", source="s", outcome="unverified"}
        values: 0+1x400
      - series: wasmill_source_requests_total{job="wasmill", instance="b1", source="s", outcome="stored"}
        values: 7x400
      - series: wasmill_source_requests_total{job="wasmill", instance="b1", source="ok", outcome="unverified"}
        values: 0+1x400
      - series: wasmill_source_requests_total{job="wasmill", instance="b2", source="ok", outcome="stored"}
        values: 0+1x400
    alert_rule_test:
      - {alertname: WasmillSourceRefusing, eval_time: 14m}
      - alertname: WasmillSourceRefusing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: wasmill, source: s, severity: warning}
            exp_annotations:
              summary: Source s has refused all of its recent webhooks
              description: Run 'wasmill source get' for the last refusal.
  - name: WasmillSinkSkippedRecords
    interval: 1m
    input_series:
      - series: wasmill_sink_skipping{job="wasmill", instance="b1", sink="s"}
        values: 0x4 1x20
      - series: wasmill_sink_skipping{job="wasmill", instance="b2", sink="s"}
        values: 0x25
    alert_rule_test:
      - {alertname: WasmillSinkSkippedRecords, eval_time: 3m}
      - alertname: WasmillSinkSkippedRecords
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: wasmill, sink: s, severity: warning}
            exp_annotations:
              summary: Records were deleted before sink s delivered them
              description: Run 'wasmill sink get', and raise the topic's retention.
  - name: WasmillSinkDeadLetters
    interval: 1m
    input_series:
      - series: wasmill_sink_records_total{job="wasmill", instance="b1", sink="s", outcome="dead_lettered"}
        values: 0x4 1x20
      - series: wasmill_sink_records_total{job="wasmill", instance="b1", sink="s", outcome="delivered"}
        values: 0+5x25
    alert_rule_test:
      - {alertname: WasmillSinkDeadLetters, eval_time: 3m}
      - alertname: WasmillSinkDeadLetters
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: wasmill, sink: s, severity: warning}
            exp_annotations:
              summary: The destination of sink s refuses records
              description: Run 'wasmill dead-letter list' on its dead-letter topic.
  - name: WasmillCircuitBreakerOpen
    interval: 1m
    input_series:
      - series: wasmill_module_breakers_open{job="wasmill", instance="b1", module="m@1"}
        values: 1x400
      - series: wasmill_module_breakers_open{job="wasmill", instance="ok", module="m@1"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillCircuitBreakerOpen, eval_time: 4m}
      - alertname: WasmillCircuitBreakerOpen
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, module: m@1, severity: warning}
            exp_annotations:
              summary: Module m@1 fails on every record on b1
              description: Run 'wasmill module logs'. Fix the module or roll back its pipeline.
  - name: WasmillRecordsDiscarded fires for a record that was discarded before the first scrape
    interval: 1m
    input_series:
      - series: wasmill_transform_discarding{job="wasmill", instance="b1", kind="pipeline", name="orders"}
        values: _x10 1x10 0x400
      - series: wasmill_transform_discarding{job="wasmill", instance="b2", kind="pipeline", name="orders"}
        values: 0x400
      - series: wasmill_transform_discarding{job="wasmill", instance="ok", kind="view", name="ok"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillRecordsDiscarded, eval_time: 9m}
      - alertname: WasmillRecordsDiscarded
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: wasmill, kind: pipeline, name: orders, severity: critical}
            exp_annotations:
              summary: The pipeline orders has discarded records
              description: Run 'wasmill status' for the last reason and the remedy.
      - {alertname: WasmillRecordsDiscarded, eval_time: 27m}
  - name: WasmillRecordsDiscarded fires during and after a restart
    interval: 1m
    input_series:
      - series: wasmill_transform_discarding{job="wasmill", instance="b1", kind="derivation", name="d"}
        values: 1x10 stale _ 0 1x400
    alert_rule_test:
      - alertname: WasmillRecordsDiscarded
        eval_time: 12m
        exp_alerts: &discarded
          - exp_labels: {job: wasmill, kind: derivation, name: d, severity: critical}
            exp_annotations:
              summary: The derivation d has discarded records
              description: Run 'wasmill status' for the last reason and the remedy.
      - {alertname: WasmillRecordsDiscarded, eval_time: 13m, exp_alerts: *discarded}
      - {alertname: WasmillRecordsDiscarded, eval_time: 60m, exp_alerts: *discarded}
  - name: WasmillDerivationHalted fires in place of WasmillDerivationFailing
    interval: 1m
    input_series:
      - series: wasmill_derivation_halted{job="wasmill", instance="b1", derivation="d"}
        values: 0 1x20 0x400
      - series: wasmill_derivation_failing{job="wasmill", instance="b1", derivation="d", partition="0"}
        values: 0 1x20 0x400
      - series: wasmill_derivation_halted{job="wasmill", instance="ok", derivation="ok"}
        values: 0x400
    alert_rule_test:
      - {alertname: WasmillDerivationHalted, eval_time: 0m}
      - alertname: WasmillDerivationHalted
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: wasmill, derivation: d, severity: warning}
            exp_annotations:
              summary: Derivation d has paused itself
              description: Run 'wasmill status' for the reason. Resume the derivation before retention deletes its unread records.
      - {alertname: WasmillDerivationFailing, eval_time: 15m}
      - {alertname: WasmillDerivationHalted, eval_time: 28m}
  - name: WasmillTierStoreFailing fires once for a topic on a broker
    interval: 1m
    input_series:
      - series: wasmill_tier_failing{job="wasmill", instance="b1", topic="t", partition="0"}
        values: 0 1x5 0x400
      - series: wasmill_tier_failing{job="wasmill", instance="b1", topic="t", partition="1"}
        values: 0 1x5 0x400
      - series: wasmill_tier_failing{job="wasmill", instance="ok", topic="t", partition="0"}
        values: 0 1 0x400
    alert_rule_test:
      - {alertname: WasmillTierStoreFailing, eval_time: 3m}
      - alertname: WasmillTierStoreFailing
        eval_time: 4m
        exp_alerts:
          - exp_labels: {job: wasmill, instance: b1, topic: t, severity: warning}
            exp_annotations:
              summary: The tier store fails for topic t on b1
              description: Run 'wasmill topic describe', or read this broker's log. Its disk fills until the store works.
      - {alertname: WasmillTierStoreFailing, eval_time: 8m}
  - name: WasmillTierUploadsLagging fires across a change of the leader
    interval: 1m
    input_series:
      - series: wasmill_tier_upload_lag_bytes{job="wasmill", instance="b1", topic="t", partition="0"}
        values: 300000000x15 stale
      - series: wasmill_tier_upload_lag_bytes{job="wasmill", instance="b2", topic="t", partition="0"}
        values: _x16 300000000x20 0x400
      - series: wasmill_tier_upload_lag_bytes{job="wasmill", instance="b1", topic="ok", partition="0"}
        values: 67108864x400
    alert_rule_test:
      - {alertname: WasmillTierUploadsLagging, eval_time: 29m}
      - alertname: WasmillTierUploadsLagging
        eval_time: 30m
        exp_alerts:
          - exp_labels: {job: wasmill, topic: t, partition: "0", severity: warning}
            exp_annotations:
              summary: Uploads of t/0 to the tier store are behind
              description: Check the store, --tier-upload-rate and open transactions. Segments stay on disk until they are uploaded.
      - {alertname: WasmillTierUploadsLagging, eval_time: 40m}
