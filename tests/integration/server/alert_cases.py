# SPDX-License-Identifier: Apache-2.0
"""alert_cases.py RULES: prints input for `promtool test rules`, with an incident and a healthy use for every alert.

Both run as clusters of one Prometheus, with their own jobs and with a label. The alert must fire for the incident, and
no alert may ever fire for the healthy use. Each minute has one sample. Like releases of the chart in two namespaces,
the clusters with a label have equal instance names.
"""
import json
import re
import sys
from pathlib import Path

# Maps "INSTANCE METRIC LABEL=VALUE..." to promtool's notation for values. Each character of INSTANCE is one target.
Series = dict[str, str]

DAY = 86400
BASE = {"abcg up": "1x20", "abc ready": "1x20", "a raft_is_leader": "1x20", "bc raft_is_leader": "0x20",
        "a node_id": "1x20", "b node_id": "2x20", "c node_id": "3x20", "a peer_connected peer=2": "1x20",
        "a peer_connected peer=3": "1x20", "a failure_tolerance": "1x20", "g gateway_cluster_reachable": "1x20"}
FAILS, VANISHES, RESTARTS, BLINKS = "1 1 0x18", "1 1 stale", "1 1 0 0 1x16", "1 1 0 1x17"
CERTIFICATE, WARNING = (f"ag tls_{kind}_timestamp_seconds file=tls-cert" for kind in ("expiry", "warning"))
CRL = "ag tls_expiry_timestamp_seconds file=tls-crl"


def latency(series: str, slow: str) -> Series:
    return {f"{series} le=0.01": "0x20", f"{series} le=5": slow, f"{series} le=+Inf": slow}


def contrast(series: str, incident: str, healthy: str) -> tuple[Series, Series]:
    return {series: incident}, {series: healthy}


# Alert: (the healthy use, the series of the incident, those of the healthy use)
CASES: dict[str, tuple[str, Series, Series]] = {
    "MetricsMissing": ("a node is removed", {"abc up": VANISHES, "abc raft_is_leader": VANISHES},
                       {"d up": VANISHES, "d raft_is_leader": "0 0 stale", "a peer_connected peer=4": VANISHES}),
    "ClustersMixed": ("a node has two addresses during a move", *contrast("d node_id", "1x20", "1x5 stale")),
    "NodeNotScraped": ("a new node gets its target after five minutes", *contrast("c up", "_", "_x5 1x15")),
    "NoLeader": ("an election", {"abc up": FAILS, "abc ready": VANISHES, "abc raft_is_leader": VANISHES},
                 {"a raft_is_leader": BLINKS, "abc ready": BLINKS}),
    "GroupWithoutLeader": ("a leadership transfer", *contrast("a raft_is_leader group=2", FAILS, BLINKS)),
    "CannotCommit": ("a cluster with one voter", *contrast("a failure_tolerance", "-1x20", "0x20")),
    "WaitingPeriod": ("candidates wait for a held lock", {"a waiting_period_seconds": "0 30 0x18"},
                      {"a waiting_period_seconds": "0x20", "a waiters": "9x20",
                       **latency("a wait_seconds_bucket", "0+9x20")}),
    "NoFailureTolerance": ("a rolling restart", {"a failure_tolerance": FAILS, "a voter_excluded peer=2": "1x20"},
                           {"a failure_tolerance": "0x7 1x12", "a voter_excluded peer=2": "1x3 stale",
                            "a voter_excluded peer=3": "_x4 1x3 stale"}),
    "NodeDown": ("a reboot, and another service that is down", {"b up": FAILS, "b raft_is_leader": "0 0 stale"},
                 {"b up": RESTARTS, "x up": FAILS}),
    "NodeNotReady": ("a restart, and a spare", {"b ready": FAILS},
                     {"b ready": RESTARTS, "c ready": "0x20", "c learner": "1x20"}),
    "MemberDisconnected": ("a reboot", *contrast("a peer_connected peer=2", FAILS, RESTARTS)),
    "DiskFull": ("a volume of 1 GB", {"a disk_full": "1x20"}, {"a disk_full": "0x20", "a disk_free_bytes": "7e8x20"}),
    "DataMissing": ("the files are in place", *contrast("a data_missing", "0 1x19", "0x20")),
    "DiskFillsUp": ("a temporary file", {"a disk_full": "0x20", "a disk_free_bytes": "1e8x20"},
                    {"a disk_full": "0x20", "a disk_free_bytes": "1e8x3 7e8x16"}),
    "SlowSync": ("one slow write on an idle node", latency("a store_write_seconds_bucket", "0+9x20"),
                 latency("a store_write_seconds_bucket", "0 1x19")),
    "SlowCommit": ("one slow commit in an idle cluster", latency("a commit_seconds_bucket", "0+9x20"),
                   latency("a commit_seconds_bucket", "0 1x19")),
    "LeaderUnsteady": ("a rolling restart", {"a raft_failovers_total": "0+1x20"},
                       {"a raft_failovers_total": "9 9 0x18", "a raft_leader_changes_total": "0+2x20"}),
    "NodeLags": ("a new node catches up", *contrast("a peer_lag_entries peer=2", "50000x20", "50000x3 9x16")),
    "Repaired": ("a restart long after a repair", *contrast("a repairs_total", "0 1x19", "1 1 stale 1x17")),
    "BackupFailed": ("backups succeed, or none is scheduled", *contrast("a backup_failed", "1x20", "0x20")),
    "ManyCooldowns": ("a burst of short cooldowns", *contrast("abc cooldowns", "200000x20", "200000x5 50000x14")),
    "TurnsAway": ("try-locks, callers that give up, and retries after an election",
                  {"a replies_total status=BUSY": "0+600x20"},
                  {"a replies_total status=BUSY": "0x5 900x14",
                   **{f"a replies_total status={each}": "0+600x20" for each in ("HELD", "WAIT_EXPIRED", "CANCELLED")}}),
    "CertificateExpiresSoon": ("a certificate for one day", {CERTIFICATE: "14400x20", WARNING: "0x20"},
                               {CERTIFICATE: f"{DAY // 3}x20", WARNING: f"{DAY // 6}x20"}),
    "CertificateExpired": ("a certificate for one hour is renewed", {CERTIFICATE: "900x20"},
                           {CERTIFICATE: "900x3 3800x16", WARNING: "300x3 3200x16"}),
    "CrlOutdated": ("a daily CRL is fetched when it is due", *contrast(CRL, "60x20", f"60x6 {DAY}x13")),
    "CrlBehind": ("a CRL is installed host by host", *contrast("b tls_missing_revocations", "1x20", "1x9 0x10")),
    "TlsReloadFailed": ("a key is copied before its certificate", *contrast("ag tls_reload_failed", "1x20", "1 0x19")),
    "CaMismatch": ("one command uses the wrong CA", *contrast("a ca_mismatches_total", "0+9x20", "0 0 9x18")),
    "ConfigReloadFailed": ("a typing error is corrected", *contrast("ag config_reload_failed", "1x20", "1 0x19")),
    "GatewayDown": ("a reboot", {"g up": FAILS, "g gateway_cluster_reachable": VANISHES}, {"g up": RESTARTS}),
    "GatewayCutOff": ("an election", *contrast("g gateway_cluster_reachable", FAILS, BLINKS)),
    "GatewayVersionDiffers": ("a gateway is upgraded ten minutes after the nodes, to another build of their release",
                              {"abc build_info version=0.9.0+g1": "1x20", "g gateway_build_info version=0.8.1": "1x20"},
                              {"abc build_info version=0.9.0+g1": "1x20",
                               "g gateway_build_info version=0.8.1": "1x10 stale",
                               "g gateway_build_info version=0.9.0+g2": "_x11 1x9"}),
    "GatewayNearLimit": ("a burst of waiters", {"g gateway_limit_max": "100x20", "g gateway_limit_used": "90x20"},
                         {"g gateway_limit_max": "100x20", "g gateway_limit_used": "90x3 50x16"}),
    "GatewayLimitReached": ("a restart", *contrast("g gateway_limit_reached_total", "0 1x19", "7 7 0x18")),
    "GatewaySignInsFail": ("a new key arrives within a minute",
                           *contrast("g gateway_sign_ins_failed_total", "0+60x20", "0 0 60x18")),
    "GatewayKeysOld": ("a first start, and a short outage of the issuer",
                       *contrast("g gateway_keys_age_seconds issuer=ci", "1500+60x20", "1800000000 0+60x15 0+60x3")),
    "GatewayRequestsFail": ("try-locks, long polls, and callers that give up",
                            {"g gateway_requests_total code=504": "0+9x20"},
                            {f"g gateway_requests_total code={code}": "0+9x20" for code in (202, 409, 499)}),
    "GatewaySlow": ("candidates wait for a held lock",
                    latency("g gateway_request_seconds_bucket request=/v1/lease/renew", "0+9x20"),
                    latency("g gateway_request_seconds_bucket request=/v1/lease/acquire", "0+9x20")),
    "SessionsLost": ("Redis keys expire", {"a sessions_expired_total": "0+9x20", "a holders_expired_total": "0+9x20"},
                     {"a sessions_expired_total": "0+900x20", "a holders_expired_total": "0x20"}),
}


def expand(changes: Series, job: str, cluster: str) -> list[dict[str, str]]:
    result = {}
    for key, values in [*BASE.items(), *changes.items()]:
        instances, metric, *pairs = key.split()
        for instance in instances:
            suffix = {"g": "-gateway", "x": "-exporter"}.get(instance, "")
            labels = [f"job={job}{suffix}", f"instance={instance}.{job}", f"zone={instance}", *pairs]
            labels += [f"cluster={cluster}", f"namespace={cluster}"] if cluster else []
            text = ",".join('{}="{}"'.format(*label.split("=")) for label in labels)
            result[f"{'' if metric == 'up' else 'lockd_'}{metric}{{{text}}}"] = values
    return [{"series": series, "values": values} for series, values in result.items()]


def make_test(alert: str) -> dict[str, object]:
    use, incident, healthy = CASES[alert]
    series = (expand(incident, "bad", "") + expand(incident, "lockd", "bad")
              + expand(healthy, "good", "") + expand(healthy, "lockd", "good"))

    def expect(selector: str, *alerts: str) -> dict[str, object]:
        return {"eval_time": "20m", "exp_samples": [{"labels": f"{{{each}}}", "value": 1} for each in alerts],
                "expr": f'max by (alertname) (max_over_time(ALERTS{{alertstate="firing", {selector}}}[1h]))'}

    name = f'alertname="Lockd{alert}"'
    return {"name": f"{alert}; healthy: {use}", "interval": "1m", "input_series": series,
            "promql_expr_test": [expect(f'job=~"bad.*", {name}', name), expect(f'cluster="bad", {name}', name),
                                 expect('job!~"bad.*", cluster!="bad"')]}


rules = Path(sys.argv[1]).resolve()
unmatched = set(re.findall(r"- alert: (\w+)", rules.read_text())) ^ {f"Lockd{alert}" for alert in CASES}
assert not unmatched, f"each alert needs one case: {unmatched}"
json.dump({"rule_files": [str(rules)], "evaluation_interval": "1m",
           "tests": [make_test(alert) for alert in CASES]}, sys.stdout)
