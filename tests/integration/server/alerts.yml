# SPDX-License-Identifier: Apache-2.0
# Input for `promtool test rules`: checks that each alert fires when it should, and not earlier.
rule_files: [lockd-alerts.yml]
evaluation_interval: 30s
tests:
  - name: all is well
    interval: 30s
    input_series:
      - {series: 'up{job="lockd", instance="a"}', values: 1x60}
      - {series: 'up{job="lockd", instance="b"}', values: 1x60}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="a"}', values: 1x60}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="b"}', values: 0x60}
      - {series: 'lockd_disk_full{job="lockd", instance="a"}', values: 0x60}
      - {series: 'lockd_disk_free_bytes{job="lockd", instance="a"}', values: 9000000000x60}
      - {series: 'lockd_raft_failovers_total{job="lockd", instance="a"}', values: 3x60}
      - {series: 'lockd_store_write_seconds_bucket{job="lockd", instance="a", le="0.005"}', values: 0+100x60}
      - {series: 'lockd_store_write_seconds_bucket{job="lockd", instance="a", le="+Inf"}', values: 0+100x60}
      - {series: 'lockd_commit_seconds_bucket{job="lockd", instance="a", le="0.005"}', values: 0+100x60}
      - {series: 'lockd_commit_seconds_bucket{job="lockd", instance="a", le="+Inf"}', values: 0+100x60}
    alert_rule_test:
      - {eval_time: 25m, alertname: LockdNoLeader}
      - {eval_time: 25m, alertname: LockdNodeDown}
      - {eval_time: 25m, alertname: LockdDiskFull}
      - {eval_time: 25m, alertname: LockdDiskFillsUp}
      - {eval_time: 25m, alertname: LockdSlowSync}
      - {eval_time: 25m, alertname: LockdSlowCommit}
      - {eval_time: 25m, alertname: LockdLeaderUnsteady}

  - name: a rolling restart without pauses, in which each node needs three minutes to catch up
    interval: 30s
    input_series:
      - {series: 'lockd_failure_tolerance{job="lockd", instance="a"}', values: 1 0x18 1x10}
      - {series: 'lockd_voter_excluded{job="lockd", instance="a", peer="1", cause="snapshot"}', values: _ 1x5 stale}
      - {series: 'lockd_voter_excluded{job="lockd", instance="a", peer="2", cause="snapshot"}', values: _x7 1x5 stale}
      - {series: 'lockd_voter_excluded{job="lockd", instance="a", peer="3", cause="snapshot"}', values: _x13 1x5 stale}
      - {series: 'lockd_raft_leader_changes_total{job="lockd", instance="a"}', values: 6+1x30}
      - {series: 'lockd_raft_failovers_total{job="lockd", instance="a"}', values: 1x5 0x25}
    alert_rule_test:
      - {eval_time: 6m, alertname: LockdNoFailureTolerance}
      - {eval_time: 9m, alertname: LockdNoFailureTolerance}
      - {eval_time: 14m, alertname: LockdLeaderUnsteady}

  - name: a disk hangs, and later another node fails
    interval: 30s
    input_series:
      - {series: 'lockd_failure_tolerance{job="lockd", instance="a"}', values: 1x30}
      - {series: 'lockd_failure_tolerance{job="lockd", instance="a", group="2"}', values: 0x19 -1x10}
      - {series: 'lockd_voter_excluded{job="lockd", instance="a", peer="3", cause="disk-stalled"}', values: 1x30}
      - {series: 'lockd_voter_excluded{job="lockd", instance="a", peer="2", cause="unreachable"}', values: _x20 1x10}
    alert_rule_test:
      - {eval_time: 6m, alertname: LockdCannotCommit}
      - eval_time: 6m
        alertname: LockdNoFailureTolerance
        exp_alerts:
          - exp_labels: {job: lockd, peer: "3", severity: warning}
            exp_annotations:
              summary: No more nodes can fail, because node 3 does not count towards a quorum
              description: "Cause: disk-stalled. Run lockctl health for the remedy."
      - eval_time: 12m
        alertname: LockdCannotCommit
        exp_alerts:
          - exp_labels: {job: lockd, severity: critical}
            exp_annotations:
              summary: Too few voters can store log entries, so locks are not granted
              description: "Node 2: unreachable. Node 3: disk-stalled. Run lockctl health for the remedy."

  - name: two nodes keep taking a group from each other, and a learner is not ready
    interval: 30s
    input_series:
      - {series: 'lockd_raft_failovers_total{job="lockd", instance="a", group="2"}', values: 0x10 1 2 3x30}
      - {series: 'lockd_raft_failovers_total{job="lockd", instance="b", group="2"}', values: 0x10 1 2 3x30}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="a"}', values: 1x40}
      - {series: 'lockd_ready{job="lockd", instance="c"}', values: 0x40}
      - {series: 'lockd_learner{job="lockd", instance="c"}', values: 1x40}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockdNodeNotReady}
      - eval_time: 15m
        alertname: LockdLeaderUnsteady
        exp_alerts:
          - exp_labels: {job: lockd, severity: warning}
            exp_annotations:
              summary: A group has lost its leader 6 times in 15 minutes
              description: Check for network failures and for stalled or overloaded hosts.

  - name: one group of three has no leader
    interval: 30s
    input_series:
      - {series: 'lockd_raft_is_leader{job="lockd", instance="a"}', values: 1x20}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="a", group="2"}', values: 0x20}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="a", group="3"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 5m, alertname: LockdNoLeader}
      - eval_time: 5m
        alertname: LockdGroupWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: lockd, group: "2"}
            exp_annotations:
              summary: Group 2 has no leader and cannot grant locks
              description: Restart a majority of its voters. Run lockctl cluster groups to list them.

  - name: nobody leads, and one node is down
    interval: 30s
    input_series:
      - {series: 'up{job="lockd", instance="a"}', values: 1x20}
      - {series: 'up{job="lockd", instance="b"}', values: 1x5 0x15}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="a"}', values: 0x20}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="b"}', values: 1x5 stale}
    alert_rule_test:
      - {eval_time: 2m, alertname: LockdNoLeader}
      - eval_time: 5m
        alertname: LockdNoLeader
        exp_alerts:
          - exp_labels: {job: lockd, severity: critical}
            exp_annotations:
              summary: The cluster has no leader and cannot grant locks
              description: Run lockctl status to find nodes that are down or cannot reach each other.
      - eval_time: 8m
        alertname: LockdNodeDown
        exp_alerts:
          - exp_labels: {job: lockd, instance: b, severity: warning}
            exp_annotations:
              summary: b is unreachable
              description: With one more failure the cluster may lose its majority. Start it again, or replace it.

  - name: a node runs but takes no part
    interval: 30s
    input_series:
      - {series: 'lockd_raft_is_leader{job="lockd", instance="a"}', values: 1x20 0x20}
      - {series: 'lockd_ready{job="lockd", instance="a"}', values: 1x20 0x20}
      - {series: 'lockd_ready{job="lockd", instance="c"}', values: 0x41}
      - {series: 'lockd_peer_connected{job="lockd", instance="a", peer="2"}', values: 1x41}
      - {series: 'lockd_peer_connected{job="lockd", instance="a", peer="3"}', values: 0x41}
      - {series: 'lockd_peer_connected{job="lockd", instance="c", peer="2"}', values: 0x41}
    alert_rule_test:
      - {eval_time: 1m, alertname: LockdNodeNotReady}
      - eval_time: 8m
        alertname: LockdNodeNotReady
        exp_alerts:
          - exp_labels: {job: lockd, instance: c, severity: warning}
            exp_annotations:
              summary: c is running but not participating in the cluster
              description: With one more failure the cluster may lose its majority. Run lockctl health for the cause.
      - eval_time: 8m
        alertname: LockdMemberDisconnected
        exp_alerts:
          - exp_labels: {job: lockd, peer: "3", severity: warning}
            exp_annotations:
              summary: The leader has no connection to node 3
              description: With one more failure the cluster may lose its majority. Run lockctl health for the cause.
      - {eval_time: 18m, alertname: LockdNodeNotReady}

  - name: a slow disk
    interval: 30s
    input_series:
      - {series: 'lockd_store_write_seconds_bucket{job="lockd", instance="a", le="0.1"}', values: 0+50x60}
      - {series: 'lockd_store_write_seconds_bucket{job="lockd", instance="a", le="0.5"}', values: 0+100x60}
      - {series: 'lockd_store_write_seconds_bucket{job="lockd", instance="a", le="+Inf"}', values: 0+100x60}
    alert_rule_test:
      - {eval_time: 5m, alertname: LockdSlowSync}
      - eval_time: 25m
        alertname: LockdSlowSync
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: The disk of a takes 492ms to sync
              description: Every acquire waits for one sync on a majority of the nodes.

  - name: a certificate enters its last 28 days, and a CA and a CRL expire
    interval: 30s
    input_series:
      - {series: 'lockd_tls_expiry_timestamp_seconds{job="lockd", instance="a", file="tls-cert"}', values: 2419800x60}
      - {series: 'lockd_tls_warning_timestamp_seconds{job="lockd", instance="a", file="tls-cert"}', values: 600x60}
      - {series: 'lockd_tls_expiry_timestamp_seconds{job="lockd", instance="b", file="tls-crl"}', values: 600x60}
      - {series: 'lockd_tls_expiry_timestamp_seconds{job="lockd", instance="c", file="tls-ca"}', values: 9000000x19 600x40}
      - {series: 'lockd_tls_reload_failed{job="lockd", instance="a"}', values: 0x19 1x40}
    alert_rule_test:
      - {eval_time: 5m, alertname: LockdCertificateExpiresSoon}
      - {eval_time: 5m, alertname: LockdCertificateExpired}
      - {eval_time: 5m, alertname: LockdCrlOutdated}
      - {eval_time: 11m, alertname: LockdTlsReloadFailed}
      - eval_time: 20m
        alertname: LockdCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd, instance: a, file: tls-cert}
            exp_annotations:
              summary: tls-cert of a expires in 27d 23h 50m 0s
              description: Renew the certificate, or the CA that expires first, and install it.
      - eval_time: 20m
        alertname: LockdCertificateExpired
        exp_alerts:
          - exp_labels: {severity: critical, job: lockd, instance: c, file: tls-ca}
            exp_annotations:
              summary: tls-ca of c has expired
              description: New TLS connections fail. Renew the certificate, or remove the expired CA if it is unused.
      - eval_time: 26m
        alertname: LockdCrlOutdated
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd, instance: b, file: tls-crl}
            exp_annotations:
              summary: The CRL of b is outdated
              description: It may accept certificates that were revoked recently. Copy a current CRL to it.
      - eval_time: 20m
        alertname: LockdTlsReloadFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd, instance: a}
            exp_annotations:
              summary: a rejects its changed TLS files
              description: Renewals and revocations do not take effect. Its log gives the reason.

  - name: a connected client's certificate expires, and a host misses a revocation
    interval: 1m
    input_series:
      - series: 'lockd_tls_expiry_timestamp_seconds{job="lockd", instance="a", file="client-cert"}'
        values: 600x30
      - series: 'lockd_tls_warning_timestamp_seconds{job="lockd", instance="a", file="client-cert"}'
        values: 0x30
      - {series: 'lockd_tls_missing_revocations{job="lockd", instance="a"}', values: 2x30}
      - {series: 'lockd_tls_missing_revocations{job="lockd", instance="b"}', values: 2x5 0x25}
    alert_rule_test:
      - {eval_time: 5m, alertname: LockdCrlBehind}
      - eval_time: 5m
        alertname: LockdCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd, instance: a, file: client-cert}
            exp_annotations:
              summary: The certificate of a client, connected to a, expires in 5m 0s
              description: >-
                Renew the certificate, or the CA that expires first, and install it on the client, which lockctl health
                names.
      - eval_time: 20m
        alertname: LockdCertificateExpired
        exp_alerts:
          - exp_labels: {severity: critical, job: lockd, instance: a, file: client-cert}
            exp_annotations:
              summary: The certificate of a client, connected to a, has expired
              description: New TLS connections fail. Renew the certificate, or remove the expired CA if it is unused.
      - eval_time: 20m
        alertname: LockdCrlBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd, instance: a}
            exp_annotations:
              summary: The CRL of a lacks 2 of the cluster's revocations
              description: >-
                The node enforces them anyway, but gateways on its host may not. Install the current files there (if
                they come from an outdated copy of the CA, repeat the revocations there first). Or, if the CA has only
                dropped expired certificates, set share-revocations = no in lockd.conf on every node and reload.

  - name: all nodes fail, and then service discovery drops their targets
    interval: 30s
    input_series:
      - {series: 'up{job="lockd", instance="a"}', values: 1x9 0x9 stale}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="a"}', values: 1x9 stale}
    alert_rule_test:
      - {eval_time: 4m, alertname: LockdMetricsMissing}
      - {eval_time: 9m, alertname: LockdMetricsMissing}
      - eval_time: 9m
        alertname: LockdNoLeader
        exp_alerts:
          - exp_labels: {job: lockd, severity: critical}
            exp_annotations:
              summary: The cluster has no leader and cannot grant locks
              description: Run lockctl status to find nodes that are down or cannot reach each other.
      - eval_time: 13m
        alertname: LockdMetricsMissing
        exp_alerts:
          - exp_labels: {job: lockd, severity: critical}
            exp_annotations:
              summary: No lockd node reports metrics, so the state of the cluster is unknown
              description: Check that the nodes run, and that the job named lockd scrapes their listen-metrics addresses.

  - name: the leader works but is not scraped, and only a standby replica names a leader of group 3
    interval: 30s
    input_series:
      - {series: 'up{job="lockd", instance="b"}', values: 1x30}
      - {series: 'up{job="lockd", instance="c"}', values: 1x30}
      - {series: 'lockd_ready{job="lockd", instance="b"}', values: 1x30}
      - {series: 'lockd_ready{job="lockd", instance="c"}', values: 0x30}
      - {series: 'lockd_peer_connected{job="lockd", instance="b", peer="1"}', values: 1x30}
      - {series: 'lockd_peer_connected{job="lockd", instance="b", peer="3"}', values: 1x30}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="b"}', values: 0x30}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="b", group="2"}', values: 0x30}
      - {series: 'lockd_raft_leader_id{job="lockd", instance="b", group="2"}', values: 1x30}
      - {series: 'lockd_raft_commit_index{job="lockd", instance="b", group="2"}', values: 9x30}
      - {series: 'lockd_raft_is_leader{job="lockd", instance="b", group="3"}', values: 0x30}
      - {series: 'lockd_raft_leader_id{job="lockd", instance="b", group="3"}', values: 1x30}
    alert_rule_test:
      - {eval_time: 12m, alertname: LockdNoLeader}
      - eval_time: 12m
        alertname: LockdGroupWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: lockd, group: "3"}
            exp_annotations:
              summary: Group 3 has no leader and cannot grant locks
              description: Restart a majority of its voters. Run lockctl cluster groups to list them.
      - eval_time: 12m
        alertname: LockdNodeNotReady
        exp_alerts:
          - exp_labels: {job: lockd, instance: c, severity: warning}
            exp_annotations:
              summary: c is running but not participating in the cluster
              description: With one more failure the cluster may lose its majority. Run lockctl health for the cause.
      - eval_time: 12m
        alertname: LockdNodeNotScraped
        exp_alerts:
          - exp_labels: {job: lockd, severity: warning}
            exp_annotations:
              summary: The cluster has more running nodes than Prometheus has targets
              description: Add every node to the job named lockd. Some alerts depend on the metrics of the leader.

  - name: the series of the leader come and go
    interval: 30s
    input_series:
      - {series: 'lockd_failure_tolerance{job="lockd", instance="a"}', values: -1 stale -1 stale -1 stale -1 stale}
      - {series: 'lockd_peer_lag_entries{job="lockd", instance="a", peer="3"}', values: 20000x6 stale}
      - {series: 'lockd_peer_lag_entries{job="lockd", instance="b", peer="3"}', values: _x7 20000x6}
    alert_rule_test:
      - eval_time: 3m
        alertname: LockdCannotCommit
        exp_alerts:
          - exp_labels: {job: lockd, severity: critical}
            exp_annotations:
              summary: Too few voters can store log entries, so locks are not granted
              description: Run lockctl health for the remedy.
      - {eval_time: 6m, alertname: LockdCannotCommit}
      - eval_time: 6m
        alertname: LockdNodeLags
        exp_alerts:
          - exp_labels: {job: lockd, peer: "3", severity: warning}
            exp_annotations: {summary: Node 3 is 20000 log entries behind}

  - name: a node is repaired after two hours without metrics
    interval: 1m
    input_series:
      - {series: 'lockd_repairs_total{job="lockd", instance="a"}', values: 0x4 stale _x120 1x90}
    alert_rule_test:
      - eval_time: 140m
        alertname: LockdRepaired
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: The data directory of a was found corrupt
              description: The node restores its data from its peers. Check or replace its disk.
      - {eval_time: 200m, alertname: LockdRepaired}
