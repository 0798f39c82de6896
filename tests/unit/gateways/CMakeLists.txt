# SPDX-License-Identifier: Apache-2.0
unit_test(web-election_feed test_election_feed.c LIBS web)
target_link_options(test-web-election_feed PRIVATE -Wl,--wrap=lockd_observe_with,--wrap=lockd_observe_stop)
