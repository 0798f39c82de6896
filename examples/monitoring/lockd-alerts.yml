# SPDX-License-Identifier: Apache-2.0
# Alert rules for Prometheus. Scrape all nodes of a cluster in one job, and the gateways in another. Give each cluster
# its own jobs, or its own value of the target label `cluster`. The rules about TLS and reloads also cover gateways.
groups:
  - name: lockd
    rules:
      # In a job with another name, a target counts as a node from its first successful scrape on.
      - record: lockd:node_up
        expr: >-
          up{job="lockd"} or (up and on (job, cluster, instance) lockd_raft_is_leader)
          or (up == 0 and last_over_time(lockd:node_up[1d]))

      # Every other rule is silent without series, for example after service discovery has dropped all targets. While
      # other clusters remain, a cluster without targets is reported for a day, unless they have only been relabelled.
      # In Kubernetes, an instance's name is unique only within its namespace.
      - alert: LockdMetricsMissing
        expr: >-
          (max by (job, cluster) (last_over_time(lockd:node_up[1d]) unless on (namespace, instance) lockd_raft_is_leader)
            unless on (job, cluster) (lockd_raft_is_leader or max by (job, cluster) (lockd:node_up) == 0))
          or (absent(up{job="lockd"}) unless on () last_over_time(lockd:node_up[1d]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No lockd node reports metrics, so the state of the cluster is unknown
          description: >-
            Check that the nodes run, and that the job named {{ $labels.job }} scrapes their listen-metrics addresses.

      - alert: LockdClustersMixed
        expr: max by (job, cluster) (count_values by (job, cluster) ("id", lockd_node_id)) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Several targets have the same node ID, so one cluster can hide the failure of another
          description: Give each cluster its own job or its own value of the label cluster, and scrape each node once.

      - alert: LockdNodeNotScraped
        expr: >-
          count by (job, cluster) (lockd:node_up)
          <= max by (job, cluster) (count by (job, cluster, instance) (lockd_peer_connected == 1))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The cluster has more running nodes than Prometheus has targets
          description: >-
            Add every node to the job named {{ $labels.job }}. Some alerts depend on the metrics of the leader.

      # A ready node knows the leader, whose own metrics may be missing.
      - alert: LockdNoLeader
        expr: >-
          (sum by (job, cluster) (lockd_raft_is_leader{group=""}) == 0 unless max by (job, cluster) (lockd_ready) == 1)
          or max by (job, cluster) (lockd:node_up) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader and cannot grant locks
          description: Run lockctl status to find nodes that are down or cannot reach each other.

      # Only a ready voter of the group can vouch for a leader. A standby replica reports no commit index.
      - alert: LockdGroupWithoutLeader
        expr: >-
          sum by (job, cluster, group) (lockd_raft_is_leader{group!=""}) == 0 unless on (job, cluster, group)
          (lockd_raft_leader_id > 0 and lockd_raft_commit_index and on (job, cluster, instance) lockd_ready == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} has no leader and cannot grant locks"
          description: Restart a majority of its voters. Run lockctl cluster groups to list them.

      # Only a leader reports the tolerance, and one that cannot commit may lose its leadership again and again.
      - alert: LockdCannotCommit
        expr: last_over_time((min by (job, cluster) (lockd_failure_tolerance))[1m:5s]) < 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Too few voters can store log entries, so locks are not granted
          description: >-
            {{ range printf "max by (peer, cause) (lockd_voter_excluded{job=%q, cluster=%q})"
            $labels.job $labels.cluster | query | sortByLabel "peer" -}}
            Node {{ .Labels.peer }}: {{ .Labels.cause }}. {{ end }}Run lockctl health for the remedy.

      - alert: LockdWaitingPeriod
        expr: max by (job, cluster) (lockd_waiting_period_seconds) > 0
        labels: {severity: critical}
        annotations:
          summary: After a restore or recovery, locks are not granted for another {{ $value | humanizeDuration }}
          description: Wait, or run lockctl cluster resume --yes if all earlier holders have stopped.

      # The time counts for each node separately, so that the steps of a rolling restart do not add up.
      - alert: LockdNoFailureTolerance
        expr: >-
          max by (job, cluster, peer) (lockd_voter_excluded)
          and on (job, cluster) min by (job, cluster) (lockd_failure_tolerance) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No more nodes can fail, because node {{ $labels.peer }} does not count towards a quorum
          description: >-
            {{ range printf "max by (cause) (lockd_voter_excluded{job=%q, cluster=%q, peer=%q})"
            $labels.job $labels.cluster $labels.peer | query -}}
            Cause: {{ .Labels.cause }}. {{ end }}Run lockctl health for the remedy.

      - alert: LockdNodeDown
        expr: lockd:node_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          description: With one more failure the cluster may lose its majority. Start it again, or replace it.

      # Without a leader no node is ready, and LockdNoLeader reports that. A learner is never ready.
      - alert: LockdNodeNotReady
        expr: >-
          (lockd_ready == 0 unless lockd_learner == 1)
          and on (job, cluster) (lockd_raft_is_leader{group=""} == 1 or lockd_ready == 1)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not participating in the cluster"
          description: With one more failure the cluster may lose its majority. Run lockctl health for the cause.

      # Also detects a member that is not scraped, or that reports itself ready because it leads a cluster of its own.
      - alert: LockdMemberDisconnected
        expr: >-
          max by (job, cluster, peer) (lockd_peer_connected
          and on (job, cluster, instance) lockd_raft_is_leader{group=""} == 1) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The leader has no connection to node {{ $labels.peer }}
          description: With one more failure the cluster may lose its majority. Run lockctl health for the cause.

      - alert: LockdDiskFull
        expr: lockd_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: Free some space or inodes; the node's log has the error. The node resumes automatically.

      - alert: LockdDataMissing
        expr: lockd_data_missing == 1
        labels: {severity: critical}
        annotations:
          summary: "The data of {{ $labels.instance }} was deleted, replaced or hidden, and a stop would lose it"
          description: Do not stop any node. Run lockctl backup FILE now, and follow "Deleted data" in RECOVERY.md.

      - alert: LockdDiskFillsUp
        expr: lockd_disk_free_bytes < 256 * 1024 * 1024 and lockd_disk_full == 0 unless lockd_data_missing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left for its data directory"

      - alert: LockdSlowSync
        expr: >-
          histogram_quantile(0.99, sum by (job, cluster, instance, le) (
            rate(lockd_store_write_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync
          description: Every acquire waits for one sync on a majority of the nodes.

      - alert: LockdSlowCommit
        expr: histogram_quantile(0.99, sum by (job, cluster, le) (rate(lockd_commit_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The p99 commit latency is {{ $value | humanizeDuration }}
          description: Check the disk latency of the nodes and the network between them.

      # Leadership transfers, such as those of a rolling restart, are not failovers.
      - alert: LockdLeaderUnsteady
        expr: max by (job, cluster) (sum by (job, cluster, group) (increase(lockd_raft_failovers_total[15m]))) > 4
        labels: {severity: warning}
        annotations:
          summary: A group has lost its leader {{ $value | printf "%.0f" }} times in 15 minutes
          description: Check for network failures and for stalled or overloaded hosts.

      # The series moves with the leadership.
      - alert: LockdNodeLags
        expr: max by (job, cluster, group, peer) (lockd_peer_lag_entries) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.peer }} is {{ $value }} log entries behind

      # The node may have been down for longer than an hour before the repair.
      - alert: LockdRepaired
        expr: >-
          increase(lockd_repairs_total[1h]) > 0
          or lockd_repairs_total - last_over_time(lockd_repairs_total[7d] offset 1h) > 0
        labels: {severity: warning}
        annotations:
          summary: The data directory of {{ $labels.instance }} was found corrupt
          description: The node restores its data from its peers. Check or replace its disk.

      - alert: LockdBackupFailed
        expr: lockd_backup_failed == 1
        labels: {severity: warning}
        annotations:
          summary: The last backup on the host of {{ $labels.instance }} has failed
          description: Fix the error in journalctl -u lockd-backup there, and run systemctl start lockd-backup.

      - alert: LockdManyCooldowns
        expr: max by (job, cluster) (lockd_cooldowns) > 100000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} locks are in a cooldown"
          description: Each takes memory on every node, and no quota counts it. lockctl watch shows new ones as resting.

      - alert: LockdTurnsAway
        expr: sum by (job, cluster) (rate(lockd_replies_total{status=~"BUSY|DISK_FULL"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests per second are rejected"

      # Redis keys and waiters that have left expire in healthy use, and are not counted here.
      - alert: LockdSessionsLost
        expr: sum by (job, cluster) (increase(lockd_holders_expired_total[10m])) > 20
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} sessions expired within 10 minutes"
          description: Their locks were released. Run lockctl history NAME to see the previous holders of a lock.

      # The warning time depends on the lifetime of the certificate.
      # Add no delay: the warning about a one-hour certificate begins three minutes before its expiry.
      - alert: LockdCertificateExpiresSoon
        expr: >-
          lockd_tls_expiry_timestamp_seconds{file!~".*-crl"} - time() > 0
          and lockd_tls_warning_timestamp_seconds <= time()
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ if eq $labels.file "client-cert" }}The certificate of {{ or $labels.user "a client" }}, connected to
            {{ $labels.instance }},{{ else }}{{ $labels.file }} of
            {{ $labels.instance }}{{ end }} expires in {{ $value | humanizeDuration }}
          description: >-
            Renew the certificate, or the CA that expires first, and install
            it{{ if eq $labels.file "client-cert" }} on the client, which lockctl health names{{ end }}.

      - alert: LockdCertificateExpired
        expr: lockd_tls_expiry_timestamp_seconds{file!~".*-crl"} <= time()
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ if eq $labels.file "client-cert" }}The certificate of {{ or $labels.user "a client" }}, connected to
            {{ $labels.instance }},{{ else }}{{ $labels.file }} of
            {{ $labels.instance }}{{ end }} has expired
          description: New TLS connections fail. Renew the certificate, or remove the expired CA if it is unused.

      # The delay allows for a CA that publishes its next CRL at the last moment.
      - alert: LockdCrlOutdated
        expr: lockd_tls_expiry_timestamp_seconds{file=~".*-crl"} <= time()
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The CRL of {{ $labels.instance }} is outdated"
          description: It may accept certificates that were revoked recently. Copy a current CRL to it.

      # The delay allows for an installation that goes from host to host.
      - alert: LockdCrlBehind
        expr: lockd_tls_missing_revocations > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The CRL of {{ $labels.instance }} lacks {{ $value }} of the cluster's revocations"
          description: >-
            The node enforces them anyway, but gateways on its host may not. Install the current files there (if
            they come from an outdated copy of the CA, repeat the revocations there first). Or, if the CA has only
            dropped expired certificates, set share-revocations = no in lockd.conf on every node and reload.

      - alert: LockdTlsReloadFailed
        expr: lockd_tls_reload_failed == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects its changed TLS files"
          description: Renewals and revocations do not take effect. Its log gives the reason.

      - alert: LockdCaMismatch
        expr: sum by (job, cluster) (rate(lockd_ca_mismatches_total[3m])) > 0
        for: 4m
        labels: {severity: warning}
        annotations:
          summary: Connections to the nodes fail because one side does not trust the other's CA
          description: The nodes' logs have the addresses. Give your clients the current CA, and renew their certificates.

      - alert: LockdConfigReloadFailed
        expr: lockd_config_reload_failed == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects its changed configuration or user file"
          description: >-
            The previous settings and bearer tokens stay in effect, and a restart may fail. Its log gives the reason.
            Correct the file, and reload.

  - name: lockd-gateway
    rules:
      - record: lockd:gateway_up
        expr: >-
          up{job="lockd-gateway"} or (up and lockd_gateway_cluster_reachable)
          or (up == 0 and last_over_time(lockd:gateway_up[1d]))

      - alert: LockdGatewayDown
        expr: lockd:gateway_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The gateway {{ $labels.instance }} does not respond"

      - alert: LockdGatewayCutOff
        expr: lockd_gateway_cluster_reachable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The gateway {{ $labels.instance }} cannot reach the cluster"
          description: Its log gives the reason.

      # PromQL cannot order versions, so a gateway that is newer than the nodes is reported too. Without the label
      # `cluster`, a gateway is compared with the nodes of all jobs.
      - alert: LockdGatewayVersionDiffers
        expr: >-
          label_replace(lockd_gateway_build_info, "release", "$1", "version", "([^+]*).*")
          unless on (cluster, release) label_replace(lockd_build_info, "release", "$1", "version", "([^+]*).*")
          and on (cluster) lockd_build_info
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.program }} on {{ $labels.instance }} runs release {{ $labels.release }}, but no node does"
          description: Finish the upgrade, and restart the gateway. An older gateway lacks the security fixes of the nodes.

      - alert: LockdGatewayNearLimit
        expr: lockd_gateway_limit_used / lockd_gateway_limit_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit on {{ $labels.limit }}"

      - alert: LockdGatewayLimitReached
        expr: increase(lockd_gateway_limit_reached_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has reached its limit on {{ $labels.limit }}"
          description: Its log gives the effect and the remedy.

      # Holders keep their locks with their previous token, so this can be the only sign until that token expires.
      - alert: LockdGatewaySignInsFail
        expr: increase(lockd_gateway_sign_ins_failed_total[2m]) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing tokens or certificates"
          description: Its log gives the reason in event=sign-in-failed. If the issuer has a new key, update the JWKS.

      # The gateway fetches the keys every five minutes. Keys that it has never fetched count as old.
      - alert: LockdGatewayKeysOld
        expr: lockd_gateway_keys_age_seconds > 1800
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot fetch or save the keys of the issuer {{ $labels.issuer }}"
          description: Its log gives the reason. It would refuse a new key, and still accept a withdrawn one.

      # Some Redis libraries hide REFUSED from the program. A caller that gives up has the code 499.
      - alert: LockdGatewayRequestsFail
        expr: >-
          sum by (job, cluster, instance) (
            rate(lockd_gateway_requests_total{code=~"5..|CLUSTERDOWN|UNCERTAIN|TRYAGAIN|REFUSED|OOM"}[5m]))
          / sum by (job, cluster, instance) (rate(lockd_gateway_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail or are refused"

      # These requests never wait for a lock.
      - alert: LockdGatewaySlow
        expr: >-
          histogram_quantile(0.99, sum by (job, cluster, instance, le) (
            rate(lockd_gateway_request_seconds_bucket{request=~"/v1/(lease/)?(renew|release)|set|eval|evalsha"}[5m])))
          > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the lock requests to {{ $labels.instance }} take over 500 ms"
