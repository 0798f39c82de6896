# SPDX-License-Identifier: Apache-2.0
# In each test, the alert fires for the instance "bad", and not for "good".
rule_files: [lockd-alerts.yml]
tests:
  - name: down, unlike a restart
    interval: 1m
    input_series:
      - series: 'up{job="lockd-gateway", instance="bad"}'
        values: 0x10
      - series: 'up{job="lockd-gateway", instance="good"}'
        values: 1 1 1 1 0 0 1
    alert_rule_test:
      - alertname: LockdGatewayDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd-gateway, instance: bad}
            exp_annotations:
              summary: The gateway bad does not respond

  - name: cut off, unlike a failover
    interval: 1m
    input_series:
      - series: 'lockd_gateway_cluster_reachable{job="lockd-gateway", instance="bad"}'
        values: 0x10
      - series: 'lockd_gateway_cluster_reachable{job="lockd-gateway", instance="good"}'
        values: 1 1 1 1 1 0 1
    alert_rule_test:
      - alertname: LockdGatewayCutOff
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: lockd-gateway, instance: bad}
            exp_annotations:
              summary: The gateway bad cannot reach the cluster
              description: Its log gives the reason.

  - name: an old gateway, unlike one whose nodes are old too or are not scraped
    interval: 1m
    input_series:
      - {series: 'lockd_build_info{cluster="a", version="0.9.0+g1"}', values: 1x20}
      - {series: 'lockd_build_info{cluster="b", version="0.8.1+g2"}', values: 1x20}
      - series: 'lockd_gateway_build_info{cluster="a", instance="bad", program="lockd-web", version="0.8.1+g2"}'
        values: 1x20
      - series: 'lockd_gateway_build_info{cluster="b", instance="good", program="lockd-web", version="0.8.1+g2"}'
        values: 1x20
      - series: 'lockd_gateway_build_info{cluster="c", instance="good", program="lockd-web", version="0.8.1+g2"}'
        values: 1x20
    alert_rule_test:
      - alertname: LockdGatewayVersionDiffers
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a, instance: bad, program: lockd-web, version: 0.8.1+g2, release: 0.8.1}
            exp_annotations:
              summary: lockd-web on bad runs release 0.8.1, but no node does
              description: Finish the upgrade, and restart the gateway. An older gateway lacks the security fixes of the nodes.

  - name: near a limit
    interval: 1m
    input_series:
      - series: 'lockd_gateway_limit_used{job="lockd-gateway", instance="bad", limit="streams"}'
        values: 90x10
      - series: 'lockd_gateway_limit_max{job="lockd-gateway", instance="bad", limit="streams"}'
        values: 100x10
      - series: 'lockd_gateway_limit_used{job="lockd-gateway", instance="good", limit="streams"}'
        values: 70x10
      - series: 'lockd_gateway_limit_max{job="lockd-gateway", instance="good", limit="streams"}'
        values: 100x10
    alert_rule_test:
      - alertname: LockdGatewayNearLimit
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd-gateway, instance: bad, limit: streams}
            exp_annotations:
              summary: bad uses 90% of its limit on streams

  - name: a limit was reached recently
    interval: 1m
    input_series:
      - series: 'lockd_gateway_limit_reached_total{job="lockd-gateway", instance="bad", limit="streams"}'
        values: 0x8 1 1
      - series: 'lockd_gateway_limit_reached_total{job="lockd-gateway", instance="good", limit="streams"}'
        values: 0 7x10
    alert_rule_test:
      - alertname: LockdGatewayLimitReached
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd-gateway, instance: bad, limit: streams}
            exp_annotations:
              summary: bad has reached its limit on streams
              description: Its log gives the effect and the remedy.

  - name: failures, unlike held locks
    interval: 1m
    input_series:
      - series: 'lockd_gateway_requests_total{job="lockd-gateway", instance="bad", code="503"}'
        values: 0+60x20
      - series: 'lockd_gateway_requests_total{job="lockd-gateway", instance="bad", code="REFUSED"}'
        values: 0+60x20
      - series: 'lockd_gateway_requests_total{job="lockd-gateway", instance="bad", code="200"}'
        values: 0+60x20
      - series: 'lockd_gateway_requests_total{job="lockd-gateway", instance="bad", code="OK"}'
        values: 0+60x20
      - series: 'lockd_gateway_requests_total{job="lockd-gateway", instance="good", code="409"}'
        values: 0+60x20
      - series: 'lockd_gateway_requests_total{job="lockd-gateway", instance="good", code="NOSCRIPT"}'
        values: 0+60x20
    alert_rule_test:
      - alertname: LockdGatewayRequestsFail
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd-gateway, instance: bad}
            exp_annotations:
              summary: 50% of the requests to bad fail or are refused

  - name: failed sign-ins, unlike one mistyped token
    interval: 1m
    input_series:
      - series: 'lockd_gateway_sign_ins_failed_total{job="lockd-gateway", instance="bad"}'
        values: 0+1x10
      - series: 'lockd_gateway_sign_ins_failed_total{job="lockd-gateway", instance="good"}'
        values: 0 0 0 0 0 1 1 1
    alert_rule_test:
      - alertname: LockdGatewaySignInsFail
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd-gateway, instance: bad}
            exp_annotations:
              summary: bad keeps refusing tokens or certificates
              description: Its log gives the reason in event=sign-in-failed. If the issuer has a new key, update the JWKS.

  - name: slow renewals, unlike long polls
    interval: 1m
    input_series:
      - series: 'lockd_gateway_request_seconds_bucket{job="lockd-gateway", instance="bad", request="/v1/lease/renew", le="0.1"}'
        values: 0+50x20
      - series: 'lockd_gateway_request_seconds_bucket{job="lockd-gateway", instance="bad", request="/v1/lease/renew", le="5"}'
        values: 0+100x20
      - series: 'lockd_gateway_request_seconds_bucket{job="lockd-gateway", instance="bad", request="/v1/lease/renew", le="+Inf"}'
        values: 0+100x20
      - series: 'lockd_gateway_request_seconds_bucket{job="lockd-gateway", instance="good", request="/v1/lease/acquire", le="0.1"}'
        values: 0+0x20
      - series: 'lockd_gateway_request_seconds_bucket{job="lockd-gateway", instance="good", request="/v1/lease/acquire", le="5"}'
        values: 0+100x20
      - series: 'lockd_gateway_request_seconds_bucket{job="lockd-gateway", instance="good", request="/v1/lease/acquire", le="+Inf"}'
        values: 0+100x20
      - series: 'lockd_gateway_request_seconds_bucket{job="lockd-gateway", instance="good", request="evalsha", le="0.1"}'
        values: 0+100x20
      - series: 'lockd_gateway_request_seconds_bucket{job="lockd-gateway", instance="good", request="evalsha", le="5"}'
        values: 0+100x20
      - series: 'lockd_gateway_request_seconds_bucket{job="lockd-gateway", instance="good", request="evalsha", le="+Inf"}'
        values: 0+100x20
    alert_rule_test:
      - alertname: LockdGatewaySlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd-gateway, instance: bad}
            exp_annotations:
              summary: More than 1% of the lock requests to bad take over 500 ms

  - name: a user's certificate expires
    interval: 1m
    input_series:
      - series: 'lockd_tls_expiry_timestamp_seconds{job="lockd-gateway", instance="bad", file="user-cert"}'
        values: 86400x2
      - series: 'lockd_tls_warning_timestamp_seconds{job="lockd-gateway", instance="bad", file="user-cert"}'
        values: 0x2
      - series: 'lockd_tls_warning_timestamp_seconds{job="lockd-gateway", instance="good", file="https-crl"}'
        values: 0x2
      - series: 'lockd_tls_expiry_timestamp_seconds{job="lockd-gateway", instance="good", file="https-crl"}'
        values: 86400x2
    alert_rule_test:
      - alertname: LockdCertificateExpiresSoon
        eval_time: 0m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd-gateway, instance: bad, file: user-cert}
            exp_annotations:
              summary: user-cert of bad expires in 1d 0h 0m 0s
              description: Renew the certificate, or the CA that expires first, and install it.

  - name: the users' CRL is outdated
    interval: 1m
    input_series:
      - series: 'lockd_tls_expiry_timestamp_seconds{job="lockd-gateway", instance="bad", file="server-crl"}'
        values: 30x20
      - series: 'lockd_tls_expiry_timestamp_seconds{job="lockd-gateway", instance="good", file="server-crl"}'
        values: 86400x20
    alert_rule_test:
      - alertname: LockdCrlOutdated
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd-gateway, instance: bad, file: server-crl}
            exp_annotations:
              summary: The CRL of bad is outdated
              description: It may accept certificates that were revoked recently. Copy a current CRL to it.

  - name: the renewal of a one-hour certificate has stopped, unlike one at 90%
    interval: 1m
    input_series:
      - {series: 'lockd_tls_expiry_timestamp_seconds{instance="bad", file="tls-cert"}', values: 3600x60}
      - {series: 'lockd_tls_warning_timestamp_seconds{instance="bad", file="tls-cert"}', values: 3420x60}
      - {series: 'lockd_tls_expiry_timestamp_seconds{instance="good", file="tls-cert"}', values: 3600x55 6840x5}
      - {series: 'lockd_tls_warning_timestamp_seconds{instance="good", file="tls-cert"}', values: 3420x55 6660x5}
    alert_rule_test:
      - {alertname: LockdCertificateExpiresSoon, eval_time: 55m, exp_alerts: []}
      - alertname: LockdCertificateExpiresSoon
        eval_time: 57m
        exp_alerts:
          - exp_labels: {severity: warning, instance: bad, file: tls-cert}
            exp_annotations:
              summary: tls-cert of bad expires in 3m 0s
              description: Renew the certificate, or the CA that expires first, and install it.
