# SPDX-License-Identifier: Apache-2.0
"""Processes, ports and CPU accounting on the local machine."""
