# Run them with `promtool test rules rules.test.yml`. Each alert fires in one test, and stays silent in the other.
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: one of everything is broken
    interval: 1m
    input_series:
      - {series: 'up{job="bricklayer", instance="op:9750"}', values: "0x180"}
      - {series: 'bricklayer_service_running{cluster="c1", service="db", node="n1"}', values: "0x180"}
      - {series: 'bricklayer_service_running{cluster="c1", service="db", node="n2"}', values: "0x180"}
      # Its node does not answer, and cannot be fenced.
      - {series: 'bricklayer_service_running{cluster="c1", service="web", node="n2"}', values: "1x100 _x80"}
      - {series: 'bricklayer_cluster_health{cluster="c1", status="degraded"}', values: "1x180"}
      # While the service is down, its status changes.
      - {series: 'bricklayer_service_status{cluster="c1", service="db", status="failed"}', values: "1x90"}
      - {series: 'bricklayer_service_status{cluster="c1", service="db", status="starting"}', values: "_x90 1x90"}
      - {series: 'bricklayer_cluster_quorate{cluster="c1"}', values: "0x180"}
      - {series: 'bricklayer_volume_split_brain_entries{cluster="c1", volume="v"}', values: "3x180"}
      - {series: 'bricklayer_last_reconcile_timestamp_seconds{cluster="c1"}', values: "0x180"}
      - {series: 'bricklayer_node_reachable{cluster="c1", node="n2"}', values: "0x180"}
      - {series: 'bricklayer_brick_up{cluster="c1", volume="v", node="n1", brick_path="/b"}', values: "0x180"}
      - {series: 'bricklayer_brick_free_bytes{cluster="c1", volume="v", node="n1", brick_path="/b"}', values: "5x180"}
      - {series: 'bricklayer_brick_size_bytes{cluster="c1", volume="v", node="n1", brick_path="/b"}', values: "100x180"}
      - {series: 'bricklayer_image_free_bytes{cluster="c1", volume="i"}', values: "5x180"}
      - {series: 'bricklayer_image_size_bytes{cluster="c1", volume="i"}', values: "100x180"}
      - {series: 'bricklayer_volume_heal_pending_entries{cluster="c1", volume="v"}', values: "12x180"}
      - {series: 'bricklayer_replica_current{cluster="c1", volume="v", node="n1"}', values: "1x180"}
      - {series: 'bricklayer_replica_current{cluster="c1", volume="v", node="n2"}', values: "0x180"}
      - {series: 'bricklayer_pending_changes{cluster="c1", state="blocked"}', values: "2x180"}
      - {series: 'bricklayer_reconcile_total{cluster="c1", result="failed"}', values: "0+1x180"}
      - {series: 'bricklayer_reconcile_total{cluster="c1", result="up to date"}', values: "7x180"}
      - {series: 'bricklayer_spec_valid{file="c1.yaml"}', values: "0x180"}
      - {series: 'bricklayer_node_fencing_tested{cluster="c1", node="n1"}', values: "0x180"}
      - {series: 'bricklayer_service_failover_ready{cluster="c1", service="db", node="n2", failure="crash"}', values: "0x180"}
      - {series: 'bricklayer_backup_ok{cluster="c1", backup="nightly"}', values: "0x180"}
      - {series: 'bricklayer_backup_archive_lag_seconds{cluster="c1", backup="nightly"}', values: "0+60x180"}
      - {series: 'bricklayer_certificate_expiry_timestamp_seconds{cluster="c1", certificate="glusterfs", node="n1"}', values: "5000000x180"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="BricklayerBackupFailing"}', value: 1}
          - {labels: '{alertname="BricklayerArchiveLagging"}', value: 1}
          - {labels: '{alertname="BricklayerCertificateExpiring"}', value: 1}
          - {labels: '{alertname="BricklayerServiceDown"}', value: 1}
          - {labels: '{alertname="BricklayerServiceUnknown"}', value: 1}
          - {labels: '{alertname="BricklayerQuorumLost"}', value: 1}
          - {labels: '{alertname="BricklayerSplitBrain"}', value: 1}
          - {labels: '{alertname="BricklayerCannotFailOver"}', value: 1}
          - {labels: '{alertname="BricklayerNotRunning"}', value: 2}
          - {labels: '{alertname="BricklayerNodeUnreachable"}', value: 1}
          - {labels: '{alertname="BricklayerBrickDown"}', value: 1}
          - {labels: '{alertname="BricklayerBrickFillingUp"}', value: 1}
          - {labels: '{alertname="BricklayerImageFillingUp"}', value: 1}
          - {labels: '{alertname="BricklayerHealStalled"}', value: 1}
          - {labels: '{alertname="BricklayerReplicaOutdated"}', value: 1}
          - {labels: '{alertname="BricklayerChangesBlocked"}', value: 1}
          - {labels: '{alertname="BricklayerReconcileFailing"}', value: 1}
          - {labels: '{alertname="BricklayerSpecInvalid"}', value: 1}
          - {labels: '{alertname="BricklayerFencingUntested"}', value: 1}
    alert_rule_test:
      - alertname: BricklayerNotRunning
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: critical, job: bricklayer, instance: "op:9750"}
            exp_annotations:
              summary: No `bricklayer watch` checks op:9750
              runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#bricklayer-watch-is-not-running
          - exp_labels: {severity: critical, cluster: c1}
            exp_annotations:
              summary: No `bricklayer watch` checks c1
              runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#bricklayer-watch-is-not-running

  - name: normal operation, a failover, a heal, and a service that is stopped on purpose
    interval: 1m
    input_series:
      - {series: 'up{job="bricklayer", instance="op:9750"}', values: "1x180"}
      - {series: 'bricklayer_last_reconcile_timestamp_seconds{cluster="c1"}', values: "0+60x180"}
      - {series: 'bricklayer_service_running{cluster="c1", service="db", node="n1"}', values: "1x60 0x120"}
      - {series: 'bricklayer_service_running{cluster="c1", service="db", node="n2"}', values: "0x61 1x119"}
      - {series: 'bricklayer_service_running{cluster="c1", service="web", node="n1"}', values: "0x180"}
      - {series: 'bricklayer_service_status{cluster="c1", service="web", status="stopped"}', values: "1x180"}
      # A service that is removed from the spec.
      - {series: 'bricklayer_service_running{cluster="c1", service="old", node="n1"}', values: "1x100 _x80"}
      - {series: 'bricklayer_cluster_health{cluster="c1", status="healthy"}', values: "1x180"}
      - {series: 'bricklayer_cluster_quorate{cluster="c1"}', values: "1x180"}
      - {series: 'bricklayer_volume_split_brain_entries{cluster="c1", volume="v"}', values: "0x180"}
      - {series: 'bricklayer_node_reachable{cluster="c1", node="n1"}', values: "1x60 0 1x119"}
      - {series: 'bricklayer_brick_up{cluster="c1", volume="v", node="n1", brick_path="/b"}', values: "1x60 0 0 1x118"}
      - {series: 'bricklayer_brick_free_bytes{cluster="c1", volume="v", node="n1", brick_path="/b"}', values: "50x180"}
      - {series: 'bricklayer_brick_size_bytes{cluster="c1", volume="v", node="n1", brick_path="/b"}', values: "100x180"}
      - {series: 'bricklayer_volume_heal_pending_entries{cluster="c1", volume="v"}', values: "0x60 1200-10x119"}
      - {series: 'bricklayer_replica_current{cluster="c1", volume="v", node="n1"}', values: "1x60 0x10 1x109"}
      - {series: 'bricklayer_pending_changes{cluster="c1", state="blocked"}', values: "0x60 1x30 0x90"}
      - {series: 'bricklayer_reconcile_total{cluster="c1", result="failed"}', values: "0x60 1x120"}
      - {series: 'bricklayer_reconcile_total{cluster="c1", result="up to date"}', values: "0+2x180"}
      - {series: 'bricklayer_spec_valid{file="c1.yaml"}', values: "1x180"}
      - {series: 'bricklayer_node_fencing_tested{cluster="c1", node="n1"}', values: "1x180"}
      - {series: 'bricklayer_service_failover_ready{cluster="c1", service="db", node="n2", failure="crash"}', values: "1x60 0x10 1x109"}
      - {series: 'bricklayer_service_failover_ready{cluster="c1", service="db", node="n3", failure="crash"}', values: "0x180"}
      - {series: 'bricklayer_backup_ok{cluster="c1", backup="nightly"}', values: "1x60 0x12 1x107"}
      - {series: 'bricklayer_backup_archive_lag_seconds{cluster="c1", backup="nightly"}', values: "0x60 0+60x6 0x113"}
      - {series: 'bricklayer_certificate_expiry_timestamp_seconds{cluster="c1", certificate="glusterfs", node="n1"}', values: "6000000x180"}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[3h])
        eval_time: 3h
        exp_samples: []

  - name: nothing is scraped
    interval: 1m
    input_series: []
    alert_rule_test:
      - alertname: BricklayerNotRunning
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: bricklayer}
            exp_annotations:
              summary: No `bricklayer watch` checks the clusters
              runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#bricklayer-watch-is-not-running
