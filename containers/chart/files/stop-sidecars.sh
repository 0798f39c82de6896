#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A Job ends only with its last container, so this asks the proxies of Istio and Linkerd in the same pod to exit.
stop_sidecar() {
	exec 3<>"/dev/tcp/127.0.0.1/$1" &&
		printf 'POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n' "$2" >&3 && read -rt 5 <&3
}
trap '(stop_sidecar 15020 /quitquitquit; stop_sidecar 4191 /shutdown) 2>/dev/null' EXIT
