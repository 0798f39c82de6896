# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: lockd
description: A Raft-based service for locks, leases and leader election
version: 0.10.0
appVersion: 0.10.0
