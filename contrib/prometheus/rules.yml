# Alerts for clusters that `bricklayer watch` keeps up to date. docs/metrics.md shows how to use them.
#
# A value that is unknown has no metric. So these alerts do not fire because of what a lost node can no longer report.
groups:
  - name: bricklayer
    rules:
      - alert: BricklayerServiceDown
        # A service that is stopped or frozen on purpose may be down.
        expr: >-
          sum by (cluster, service) (bricklayer_service_running) == 0
          unless on (cluster, service) bricklayer_service_status{status=~"stopped|frozen|not configured"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Service {{ $labels.service }} of {{ $labels.cluster }} runs on no node"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-service-is-down

      - alert: BricklayerServiceUnknown
        # The service ran during the last hour. Now fencing does not succeed, or Pacemaker runs on no node that answers.
        # Metrics of a service that was removed from the spec end as well, but then the cluster is healthy.
        expr: >-
          max by (cluster, service) (max_over_time(bricklayer_service_running[1h])) == 1
          unless on (cluster, service) bricklayer_service_running
          and on (cluster) bricklayer_cluster_health{status!="healthy"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Nothing is known about service {{ $labels.service }} of {{ $labels.cluster }}"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-service-is-down

      - alert: BricklayerQuorumLost
        expr: bricklayer_cluster_quorate == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }} has no quorum, so it starts no service"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#the-cluster-has-no-quorum

      - alert: BricklayerSplitBrain
        expr: bricklayer_volume_split_brain_entries > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} entries of volume {{ $labels.volume }} of {{ $labels.cluster }} are in split-brain"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#each-replica-has-changes-that-the-other-lacks-split-brain

      - alert: BricklayerNotRunning
        # The first part needs the job name `bricklayer`. The last one finds clusters that `watch` no longer checks: a
        # reconcile takes at most 10 minutes, and after failures, there are up to 5 minutes between two of them.
        expr: >-
          up{job="bricklayer"} == 0
          or absent(up{job="bricklayer"})
          or time() - bricklayer_last_reconcile_timestamp_seconds > 1200
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No `bricklayer watch` checks {{ or $labels.cluster $labels.instance `the clusters` }}"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#bricklayer-watch-is-not-running

      - alert: BricklayerNodeUnreachable
        expr: bricklayer_node_reachable == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} of {{ $labels.cluster }} does not answer"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#bricklayer-cannot-reach-a-node

      - alert: BricklayerBrickDown
        expr: bricklayer_brick_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Brick {{ $labels.node }}:{{ $labels.brick_path }} of {{ $labels.cluster }} is offline"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-brick-is-offline

      - alert: BricklayerBrickFillingUp
        # GlusterFS refuses writes below 1 %. An image has reserved its space.
        expr: >-
          bricklayer_brick_free_bytes / bricklayer_brick_size_bytes < 0.1
          unless on (cluster, volume) bricklayer_image_size_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            Brick {{ $labels.node }}:{{ $labels.brick_path }} of {{ $labels.cluster }} has only
            {{ $value | humanizePercentage }} of free space
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-brick-is-full

      - alert: BricklayerImageFillingUp
        expr: bricklayer_image_free_bytes / bricklayer_image_size_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The image on volume {{ $labels.volume }} of {{ $labels.cluster }} has only
            {{ $value | humanizePercentage }} of free space
          runbook_url: file:///usr/share/doc/bricklayer/docs/images.md#grow-it

      - alert: BricklayerHealStalled
        expr: >-
          min_over_time(bricklayer_volume_heal_pending_entries[30m]) > 0
          and bricklayer_volume_heal_pending_entries >= bricklayer_volume_heal_pending_entries offset 30m
          unless changes(bricklayer_volume_resync_phase_progress_ratio[30m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The heal of volume {{ $labels.volume }} of {{ $labels.cluster }} makes no progress"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-heal-makes-no-progress

      - alert: BricklayerReplicaOutdated
        # A reboot and its resync take less time.
        expr: bricklayer_replica_current == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            Volume {{ $labels.volume }} of {{ $labels.cluster }} has only one current replica, because the one on
            {{ $labels.node }} is outdated
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-heal-makes-no-progress

      - alert: BricklayerChangesBlocked
        expr: bricklayer_pending_changes{state="blocked"} > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} changes to {{ $labels.cluster }} are blocked"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#changes-are-blocked

      - alert: BricklayerReconcileFailing
        expr: >-
          sum by (cluster) (increase(bricklayer_reconcile_total{result="failed"}[15m])) > 0
          unless sum by (cluster) (increase(bricklayer_reconcile_total{result!="failed"}[15m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "All reconciles of {{ $labels.cluster }} have failed for 15 minutes"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-change-fails-again-and-again

      - alert: BricklayerSpecInvalid
        expr: bricklayer_spec_valid == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The spec {{ $labels.file }} has errors; its last valid version remains in use"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-spec-is-invalid

      - alert: BricklayerFencingUntested
        expr: bricklayer_node_fencing_tested == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Fencing of {{ $labels.node }} of {{ $labels.cluster }} was never tested"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#fencing-was-never-tested

      - alert: BricklayerCannotFailOver
        expr: max by (cluster, service) (bricklayer_service_failover_ready{failure="crash"}) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No other node can take over {{ $labels.service }} of {{ $labels.cluster }}"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-service-cannot-fail-over

      - alert: BricklayerBackupFailing
        expr: bricklayer_backup_ok == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Backup {{ $labels.backup }} of {{ $labels.cluster }} has failed, is overdue, or does not restore"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-backup-fails

      - alert: BricklayerArchiveLagging
        expr: bricklayer_backup_archive_lag_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Backup {{ $labels.backup }} of {{ $labels.cluster }} lacks the recent changes of its database"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-backup-fails

      - alert: BricklayerCertificateExpiring
        expr: floor((bricklayer_certificate_expiry_timestamp_seconds - time()) / 86400) < 60
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Certificate {{ $labels.certificate }} of {{ $labels.cluster }} has {{ $value }} days left"
          runbook_url: file:///usr/share/doc/bricklayer/docs/failures.md#a-certificate-expires
