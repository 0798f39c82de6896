# SPDX-License-Identifier: Apache-2.0
"""Statistics, targets, tables and charts of the results."""
