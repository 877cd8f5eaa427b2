# Alert rules for Prometheus. make generate lists them in docs/reference/metrics.md.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastNoLeader
        # Each cluster is a job. The second line covers a cluster whose managers are all down.
        expr: >-
          max by (job) (holdfast_has_leader) == 0
          or max by (job) (up) == 0 and on (job) max by (job) (max_over_time(holdfast_has_leader[7d]))
          or absent(holdfast_has_leader)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader, so nothing can be changed. Containers keep running.
      - alert: HoldfastManagerUnreachable
        # Only the leader reports this and the next two metrics. See the comment on the group holdfast-services.
        expr: min by (job, raft) (min_over_time(holdfast_member_reachable[2m])) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The leader cannot reach manager {{ $labels.raft }}. Until it is back, the cluster tolerates fewer failures.
      - alert: HoldfastManagerBehind
        expr: max by (job, raft) (max_over_time(holdfast_member_lag_entries[2m])) > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Manager {{ $labels.raft }} is not catching up with the leader.
      - alert: HoldfastManagerEngineUnfed
        expr: max by (job) (max_over_time(holdfast_manager_engines_unfed[2m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A manager engine does not accept the leader's feed, so swarm commands do not work at its socket.
          description: The leader's log names the engine and the reason.
      - alert: HoldfastDiskStalled
        expr: max_over_time(holdfast_disk_stalled[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Writes to the disk of manager {{ $labels.instance }} have stalled in the last five minutes.
      - alert: HoldfastDiskDamaged
        expr: holdfast_disk_damage_total > 0
        labels: {severity: warning}
        annotations:
          summary: Manager {{ $labels.instance }} has found damaged or missing files since it started.
          description: The manager repairs them from memory. Its log names the files. Check the disk.
      - alert: HoldfastDiskTooSmall
        expr: holdfast_disk_free_bytes < 2 * holdfast_disk_needed_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Manager {{ $labels.instance }} has less than twice the space that its next snapshot needs.
      - alert: HoldfastSnapshotDoesNotFit
        expr: holdfast_disk_short > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Manager {{ $labels.instance }} lacks the space for its next snapshot.
          description: While a majority of the managers lacks space, the cluster refuses writes that add data.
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
          summary: Manager {{ $labels.instance }} cannot make backups. Its log and "ctl cluster status" give the reason.
      - alert: HoldfastBackupTooOld
        expr: time() - holdfast_backup_timestamp_seconds > 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Manager {{ $labels.instance }} has not made a successful backup for two days.
      - alert: HoldfastCertificateExpires
        expr: holdfast_certificate_expiry_timestamp_seconds - time() < 7 * 86400 or holdfast_authority_expiry_timestamp_seconds - time() < 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A certificate of manager {{ $labels.instance }} expires soon, and was not renewed.
      # A certificate no longer counts if its user has since called another manager, perhaps with a new one.
      - alert: HoldfastUserCertificateExpires
        expr: >
          min by (job, user) (
            holdfast_user_certificate_expiry_timestamp_seconds - time() < clamp_max(holdfast_user_certificate_lifetime_seconds / 5, 14 * 86400)
            and holdfast_user_certificate_used_timestamp_seconds + 300
            > on (job, user) group_left max by (job, user) (holdfast_user_certificate_used_timestamp_seconds)
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The certificate of {{ $labels.user }} is in use, and expires soon.
          description: Create another one with "ctl cluster client-cert", and replace the file.
      - alert: HoldfastUnlockKeyPending
        expr: max by (job) (max_over_time(holdfast_unlock_key_pending[2m])) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Nobody has retrieved the newest unlock key, so it does not protect the managers yet.
          description: Run "ctl cluster unlock-key", and store the key in a safe place.
      - alert: HoldfastTaskLimitNear
        expr: holdfast_tasks_wanted > 0.9 * holdfast_tasks_limit
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The services request more than 90% of the cluster's task limit.
      - alert: HoldfastResourceQuotaNear
        expr: max by (job, kind) (holdfast_resource_quota_used_bytes / holdfast_resource_quota_bytes) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Resources use more than 90% of a quota.
          description: To see which one, run "ctl cluster status".
      - alert: HoldfastClockWrong
        expr: holdfast_clock_error_seconds != 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The clock of manager {{ $labels.instance }} is wrong, or has jumped, by {{ $value | humanizeDuration }}.

  # Only the leader reports these metrics, so they move to another instance when the leader changes. Each rule drops the label instance, and
  # looks back two minutes to bridge the election. Otherwise, a change of leader would resolve the alerts and restart their timers.
  - name: holdfast-services
    rules:
      - alert: HoldfastServiceDown
        expr: max by (job, stack, service) (max_over_time(holdfast_service_state{state="down"}[2m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Service {{ $labels.service }} has no running task.
          description: To see the reason, run "ctl service why {{ $labels.service }}".
      - alert: HoldfastServiceWithoutTasks
        # In these states, no task has failed. A new one may never become healthy, or never finish its pull.
        expr: >-
          max by (job, stack, service) (max_over_time(holdfast_service_tasks_wanted[2m])) > 0
          and max by (job, stack, service) (max_over_time(holdfast_service_tasks_running[2m])) == 0
          and max by (job, stack, service) (max_over_time(holdfast_service_state{state=~"updating|rolling back|starting|canary|paused"}[2m]))
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Service {{ $labels.service }} has had no running task for 10 minutes, and its new tasks do not start.
          description: To see the reason, run "ctl service why {{ $labels.service }}".
      - alert: HoldfastServiceDegraded
        expr: max by (job, stack, service) (max_over_time(holdfast_service_state{state="degraded"}[2m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Service {{ $labels.service }} runs fewer tasks than it should.
          description: To see the reason, run "ctl service why {{ $labels.service }}".
      - alert: HoldfastServiceCrashLooping
        # A restart is reported for five minutes, so the condition only holds for ten if the task fails again.
        expr: max by (job, stack, service) (max_over_time(holdfast_service_restarts[2m])) >= 3
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A task of service {{ $labels.service }} keeps failing, and has been restarted {{ $value }} times.
          description: To see its output, run "ctl service logs {{ $labels.service }}".
      - alert: HoldfastServiceWaitsForData
        expr: max by (job, stack, service, node) (max_over_time(holdfast_service_slots_waiting_for_data[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: A task of service {{ $labels.service }} waits for node {{ $labels.node }}, which has its data.
          description: >-
            To see what keeps the task from that node, run "ctl service why {{ $labels.service }}".
            To continue without the data, run "ctl service home --accept {{ $labels.service }}".
      - alert: HoldfastUpdateFailed
        expr: max by (job, stack, service) (max_over_time(holdfast_service_state{state=~"update failed|rollback failed"}[2m]))
        labels: {severity: critical}
        annotations:
          summary: The update or rollback of service {{ $labels.service }} has failed, and is paused.
          description: To see the reason, run "ctl service why {{ $labels.service }}".
      - alert: HoldfastUpdateRolledBack
        expr: time() - max by (job, stack, service) (max_over_time(holdfast_service_rollback_timestamp_seconds[2m]) != 0) < 2 * 3600
        labels: {severity: warning}
        annotations:
          summary: The update of service {{ $labels.service }} has failed, and was rolled back automatically.
          description: To see the failed tasks, run "ctl service ps {{ $labels.service }}".
      - alert: HoldfastReleaseRolledBack
        expr: time() - max by (job, stack) (max_over_time(holdfast_stack_rollback_timestamp_seconds[2m]) != 0) < 2 * 3600
        labels: {severity: warning}
        annotations:
          summary: A release of stack {{ $labels.stack }} has failed, and was rolled back automatically.
          description: To see the reason, run "ctl stack history {{ $labels.stack }}".
      - alert: HoldfastJobFailed
        expr: max by (job, stack, service) (max_over_time(holdfast_service_state{state="run failed"}[2m]))
        labels: {severity: warning}
        annotations:
          summary: The last run of job {{ $labels.service }} has failed.
          description: To see the reason, run "ctl service why {{ $labels.service }}".
      - alert: HoldfastJobOverdue
        expr: >-
          max by (job, stack, service) (max_over_time(holdfast_job_next_run_timestamp_seconds[2m])) < time()
          or max by (job, stack, service) (max_over_time(holdfast_job_skipped_runs[2m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A run of job {{ $labels.service }} was due more than 15 minutes ago, and has not started.
          description: The previous run may still be active. To check, run "ctl service why {{ $labels.service }}".
      - alert: HoldfastNodeDown
        # HoldfastManagerUnreachable covers the managers. A drained node may be down for maintenance.
        expr: max by (job, id, node) (max_over_time(holdfast_node_state{kind="engine",state="down",availability!="drain"}[2m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} is down.
          description: If it will not come back, run "ctl node rm {{ $labels.id }}".
      - alert: HoldfastNodeAwaited
        # A node without a hostname has never completed its join.
        expr: max by (job, id, node) (max_over_time(holdfast_node_state{kind="engine",state="unknown",node!=""}[2m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} has not connected since the takeover, and its tasks are not replaced.
          description: To see the address that the node must reach, run "ctl cluster status".
      - alert: HoldfastVolumeFailing
        expr: max by (job, volume, driver) (max_over_time(holdfast_volume_failing[2m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The driver {{ $labels.driver }} keeps failing to create, attach, detach or delete volume {{ $labels.volume }}.
          description: To see the driver's error, run "ctl volume ls".
      - alert: HoldfastDeletionStuck
        expr: max by (job) (max_over_time(holdfast_resources_deleting_oldest_seconds[2m])) > 3600
        labels: {severity: warning}
        annotations:
          summary: A resource was deleted more than an hour ago, and still waits for a finalizer.
          description: To find it, run "ctl resource ls -l .deleting=true". Repair its controller, or skip the cleanup with "ctl resource release KIND/NAME FINALIZER".
