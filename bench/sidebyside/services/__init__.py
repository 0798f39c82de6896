# SPDX-License-Identifier: Apache-2.0
"""The services that the benchmarks start and measure."""
