# SPDX-License-Identifier: Apache-2.0
# Alert rules for Prometheus. They expect the nodes of a cluster in one job, called lockd here and in the dashboard.
groups:
  - name: lockd
    rules:
      - alert: LockdNoLeader
        expr: sum by (job) (lockd_raft_is_leader{group=""}) == 0 or (count by (job) (up{job="lockd"}) and sum by (job) (up{job="lockd"}) == 0)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No node leads, and nobody is granted a lock
          description: Look for nodes that are down or cannot reach each other, with lockctl status.

      - alert: LockdGroupWithoutLeader
        expr: sum by (job, group) (lockd_raft_is_leader{group!=""}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node leads group {{ $labels.group }}, and none of its locks is granted"
          description: Bring back a majority of its voters, which lockctl cluster groups names.

      - alert: LockdNodeDown
        expr: up{job="lockd"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: With one more failure the cluster may lose its majority. Start it again, or replace it.

      - alert: LockdDiskFull
        expr: lockd_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no requests, since its disk is full"
          description: It goes on by itself once there is room.

      - alert: LockdDiskFillsUp
        expr: lockd_disk_free_bytes < 256 * 1024 * 1024 and lockd_disk_full == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left for its data folder"

      - alert: LockdSlowSync
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(lockd_store_write_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync
          description: Every acquire waits for one sync on a majority of the nodes.

      - alert: LockdSlowCommit
        expr: histogram_quantile(0.99, sum by (job, le) (rate(lockd_commit_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A commit takes {{ $value | humanizeDuration }}
          description: Either a majority of the disks is slow, or the network between the nodes.

      - alert: LockdLeaderUnsteady
        expr: max by (job) (increase(lockd_raft_leader_changes_total[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: The leader has changed {{ $value | printf "%.0f" }} times in 15 minutes
          description: Leaders lose their majority, to the network or to a machine that stands still.

      - alert: LockdNodeLags
        expr: lockd_peer_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.peer }} is {{ $value }} log entries behind

      - alert: LockdRepaired
        expr: increase(lockd_repairs_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: The data folder of {{ $labels.instance }} was found damaged
          description: The others restore it. Replace the disk before it happens again.

      - alert: LockdTurnsAway
        expr: sum by (job) (rate(lockd_replies_total{status=~"BUSY|DISK_FULL"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests a second are turned away"

      - alert: LockdSessionsLost
        expr: sum by (job) (increase(lockd_sessions_expired_total[10m])) > 20
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} programs were silent for their whole lease within 10 minutes"
          description: Their locks went to others. lockctl history NAME says whose they were.
