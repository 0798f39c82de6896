# SPDX-License-Identifier: Apache-2.0
# Tests of the operation of both gateways: TLS files, metrics, alerts and limits.
foreach(name tls_files metrics capacity sharing quotas expiry_warnings workloads chains)
  integration_test(run full NAME gateways.${name} ARGS ${name})
endforeach()
integration_test(run full WAITS NAME gateways.recovery ARGS recovery)
integration_test(run full WAITS NAME gateways.drain ARGS drain)
integration_test(run full WAITS NAME gateways.lists ARGS lists)
integration_test(run full WAITS NAME gateways.mounted_secrets ARGS mounted_secrets)
integration_test(run full WAITS PROCESSORS 2 NAME gateways.restarts ARGS restarts)
integration_test(run full NAME docs.identities ARGS identities_manual rules)
integration_test(run search NAME docs.identities_vault ARGS identities_manual vault)
integration_test(alerts full WAITS ARGS ${PROJECT_SOURCE_DIR})
integration_test(other_hosts full WAITS)
