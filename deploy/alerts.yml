# Alert rules for Prometheus. docs/monitoring.md says what to do about each.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastNoLeader
        expr: max(holdfast_has_leader) == 0 or absent(holdfast_has_leader)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader, so nothing can be changed. Containers run on.
      - alert: HoldfastManagerUnreachable
        expr: holdfast_member_reachable == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The leader cannot reach manager {{ $labels.raft }}. Fewer managers may fail until it is back.
      - alert: HoldfastManagerBehind
        expr: holdfast_member_lag_entries > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Manager {{ $labels.raft }} does not catch up with the leader.
      - alert: HoldfastDiskStalled
        expr: max_over_time(holdfast_disk_stalled[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: The disk of manager {{ $labels.instance }} hangs at times.
      - alert: HoldfastDiskAlmostFull
        expr: holdfast_disk_free_bytes / holdfast_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The disk of manager {{ $labels.instance }} is almost full. The manager stops when it cannot write.
      - alert: HoldfastBackupFailing
        expr: holdfast_backup_failing == 1
        labels: {severity: warning}
        annotations:
          summary: Manager {{ $labels.instance }} cannot make backups. Its log and ctl cluster status say why.
      - alert: HoldfastBackupTooOld
        expr: time() - holdfast_backup_timestamp_seconds > 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Manager {{ $labels.instance }} has made no good backup for two days.
      - alert: HoldfastCertificateExpires
        expr: holdfast_certificate_expiry_timestamp_seconds - time() < 7 * 86400 or holdfast_authority_expiry_timestamp_seconds - time() < 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A certificate of manager {{ $labels.instance }} expires soon, and was not renewed.
      - alert: HoldfastTaskLimitNear
        expr: holdfast_tasks_wanted > 0.9 * holdfast_tasks_limit
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The services ask for more than 90% of the cluster's task limit.
      - alert: HoldfastClockWrong
        expr: holdfast_clock_error_seconds != 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The clock of manager {{ $labels.instance }} is off, or has jumped, by {{ $value | humanizeDuration }}.
