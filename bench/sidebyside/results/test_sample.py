# SPDX-License-Identifier: Apache-2.0
"""Statistics, targets, table and picture, from figures that are made up."""

import unittest
from pathlib import Path

from sidebyside.results import chart, forms, table
from sidebyside.generator import flags
from sidebyside.run import Run
from sidebyside.results.sample import Key, Sample, Samples
from sidebyside.results.target import TARGETS, Target
from sidebyside.workloads.workload import Scale, count, turns

PAIRS = Key("pairs", "64 sessions", "pairs")


def samples(**values: list[float]) -> Samples:
    """Pairs at 64 sessions, by service."""
    return Samples(
        Sample(PAIRS, service, number, value, "1/s")
        for service, all_values in values.items()
        for number, value in enumerate(all_values, 1)
    )


class SamplesTest(unittest.TestCase):
    """Medians, spread, ratios."""

    def test_summary_is_median_and_spread(self) -> None:
        summary = samples(lockd=[30, 10, 20]).summary(PAIRS, "lockd")
        self.assertEqual((summary.median, summary.low, summary.high, summary.count), (20, 10, 30, 3))

    def test_median_of_an_even_number_lies_between(self) -> None:
        self.assertEqual(samples(lockd=[1, 2, 4, 100]).median(PAIRS, "lockd"), 3)

    def test_ratio_is_of_medians(self) -> None:
        self.assertEqual(samples(lockd=[80, 90, 1000], etcd=[10, 9, 1]).ratio(PAIRS, "lockd", "etcd"), 10)

    def test_nothing_comes_of_what_was_not_measured(self) -> None:
        taken = samples(lockd=[80], redis=[0])
        self.assertIsNone(taken.summary(PAIRS, "etcd"))
        self.assertIsNone(taken.ratio(PAIRS, "lockd", "etcd"))
        self.assertIsNone(taken.ratio(PAIRS, "lockd", "redis"))

    def test_paired_ratio_is_the_median_of_the_ratios(self) -> None:
        taken = samples(lockd=[20, 60, 40], redis=[10, 30, 40])
        taken.paired.add("pairs")
        self.assertEqual(taken.ratio(PAIRS, "lockd", "redis"), 2)
        self.assertTrue(table.figures(taken).endswith("2.00× [1.50–2.00]"))

    def test_sample_without_a_partner_is_not_paired_with_one_of_the_next_round(self) -> None:
        values = (("lockd", 1, 10), ("redis", 1, 5), ("lockd", 1, 99), ("lockd", 2, 30), ("redis", 2, 10))
        taken = Samples(Sample(PAIRS, service, number, value, "1/s") for service, number, value in values)
        self.assertEqual(taken.pair_ratios(PAIRS, "lockd", "redis"), [2, 3])


class TargetTest(unittest.TestCase):
    """Verdicts."""

    def test_bounds_themselves_are_met(self) -> None:
        for at_least in (True, False):
            target = Target("as much", 8, at_least, lambda taken: taken.ratio(PAIRS, "lockd", "etcd"))
            self.assertEqual(target.verdict(samples(lockd=[80], etcd=[10])), (8, "met"))

    def test_direction_decides(self) -> None:
        taken = samples(lockd=[70], etcd=[10])
        for at_least, verdict in ((True, "missed"), (False, "met")):
            target = Target("as much", 8, at_least, lambda taken: taken.ratio(PAIRS, "lockd", "etcd"))
            self.assertEqual(target.verdict(taken), (7, verdict))

    def test_unmeasured_is_neither_met_nor_missed(self) -> None:
        for target in TARGETS:
            self.assertEqual(target.verdict(Samples()), (None, "not measured"))

    def test_pairs_are_held_against_etcd(self) -> None:
        target = next(target for target in TARGETS if target.text == "pairs at 64 sessions over etcd")
        self.assertEqual(target.verdict(samples(lockd=[100], etcd=[10])), (10, "met"))


    def test_without_a_bound_there_is_no_verdict(self) -> None:
        target = Target("as much", None, True, lambda taken: taken.ratio(PAIRS, "lockd", "etcd"))
        self.assertEqual(target.verdict(samples(lockd=[70], etcd=[10])), (7, ""))
        self.assertEqual(target.verdict(Samples()), (None, "not measured"))

    def test_pairs_are_held_against_both_ways_to_use_redis(self) -> None:
        taken = Samples()
        for service, case, value in (
            ("lockd", "256 sessions", 300),
            ("lockd", "256 sessions, a handle each", 50),
            ("redis", "256 sessions", 400),
            ("redis", "256 sessions, a handle each", 200),
        ):
            taken.add(Sample(Key("pairs", case, "pairs"), service, 1, value, "1/s"))
        wanted = [target for target in TARGETS if "unreplicated Redis" in target.text]
        verdicts = {target.text.rpartition(", ")[2]: target.verdict(taken) for target in wanted}
        self.assertEqual(
            verdicts,
            {"pipelined over as many connections": (0.75, "missed"), "a connection per client": (1.5, "met")},
        )

    def test_kept_locks_are_held_against_plain_pairs_and_a_plain_acquire(self) -> None:
        pairs = Key("kept", "1 session", "pairs")
        taken = Samples([Sample(pairs, "lockd", 1, 2e6, "1/s"), Sample(pairs, "etcd", 1, 1000, "1/s")])
        for metric, value in (("acquire p50", 1500), ("plain acquire p50", 1000)):
            taken.add(Sample(Key("kept", "asked for by another session", metric), "lockd", 1, value, "µs"))
        verdicts = [target.verdict(taken) for target in TARGETS if "kept" in target.text or "keeps" in target.text]
        self.assertEqual(verdicts, [(2e6, "met"), (2000, "missed"), (1.5, "met")])


class TableTest(unittest.TestCase):
    """Text."""

    def test_numbers_keep_three_digits(self) -> None:
        for value, text in ((0, "0"), (0.12345, "0.123"), (1.236, "1.24"), (12.34, "12.3"), (12345.6, "12,346")):
            self.assertEqual(table.number(value), text)

    def test_columns_are_aligned(self) -> None:
        self.assertEqual(table.align([["a", "1"], ["bbb", "100"]], left=1), "a      1\nbbb  100")

    def test_row_has_medians_spread_and_ratio(self) -> None:
        row = table.figures(samples(lockd=[90, 100, 110], etcd=[10])).splitlines()[1]
        self.assertEqual(row.split(), ["64", "sessions", "pairs", "1/s", "100", "(90.0–110)", "10.0", "10.0×"])

    def test_service_without_samples_has_no_column(self) -> None:
        taken = samples(lockd=[1])
        taken.add(Sample(Key("disk", "one sync", "rate"), "redis", 1, 5, "1/s"))
        self.assertNotIn("redis", table.figures(taken).splitlines()[0])

    def test_one_table_for_the_page_begins_with_lockd(self) -> None:
        taken = Samples([Sample(Key("disk", "one sync", "rate"), "redis", 1, 5, "1/s")])
        taken.all += samples(lockd=[90, 100, 110], etcd=[10]).all
        self.assertEqual(
            table.markdown(taken).splitlines(),
            [
                "|  | figure | lockd | etcd | redis |",
                "| --- | --- | ---: | ---: | ---: |",
                "| **pairs** |  |  |  |  |",
                "| 64 sessions | pairs, 1/s | 100 | 10.0 |  |",
                "| **disk** |  |  |  |  |",
                "| one sync | rate, 1/s |  |  | 5.00 |",
            ],
        )

    def test_bounds_are_written_out(self) -> None:
        bounds = ((2_000_000, True, "≥ 2,000,000"), (0.9, True, "≥ 0.9"), (30, False, "≤ 30"))
        for value, at_least, text in bounds:
            self.assertEqual(table.bound(Target("as much", value, at_least, lambda _: None)), text)

    def test_target_without_a_bound_wants_nothing(self) -> None:
        target = Target("as much", None, True, lambda taken: taken.ratio(PAIRS, "lockd", "etcd"))
        row = table.targets(samples(lockd=[70], etcd=[10]), [target]).splitlines()[1]
        self.assertEqual(row.split(), ["as", "much", "-", "7.00"])


class ChartTest(unittest.TestCase):
    """What gnuplot is told."""

    def test_bars_of_both_services_with_their_spread(self) -> None:
        script = chart.script(samples(lockd=[90, 100, 110], etcd=[10]), Path("out.svg"), "caption")
        self.assertIn('"64 sessions" 100 90 110 10 10 10\n', script)
        self.assertNotIn("redis", script)

    def test_what_most_peers_have_not_is_not_drawn(self) -> None:
        taken = samples(lockd=[100], etcd=[10], zookeeper=[10], redis=[50])
        unshared = Key("pairs", "64 sessions, a handle each", "pairs")
        taken.add(Sample(unshared, "lockd", 1, 90, "1/s"))
        taken.add(Sample(unshared, "redis", 1, 25, "1/s"))
        script = chart.script(taken, Path("out.svg"), "caption")
        self.assertIn('"64 sessions"', script)
        self.assertNotIn("a handle each", script)

    def test_nothing_to_draw(self) -> None:
        self.assertEqual(chart.script(Samples(), Path("out.svg"), ""), "")


class FormsTest(unittest.TestCase):
    """The forms are cases of one service, and their samples are paired by position."""

    def test_table_has_paired_ratios_and_omits_missing_forms(self) -> None:
        rates = {forms.C: [90, 400, 100], forms.SESSION: [100, 500, 100], forms.ETCD: [30, 100, 50]}
        taken = Samples(
            Sample(Key(forms.WORKLOAD, forms.case(form, forms.Load(1)), metric),
                   "etcd" if form == forms.ETCD else "lockd", 1, v, "")
            for form, values in rates.items() for v in values for metric in (forms.RATE, forms.CPU)
        )
        self.assertEqual(forms.markdown(taken, [forms.Load(n) for n in forms.CALLERS]).splitlines()[2:], [
            "| C `lockd_run()` | 100 (3.0×) |  |  | 100 µs |",
            "| etcd, Go `concurrency.Mutex` | 50 |  |  | 50 µs |",
            "| C session calls | 100 (3.3×) |  |  | 100 µs |",
            "| `lockd_run()` ÷ session calls | 0.90 |  |  |  |",
        ])

    def test_other_build_has_a_row_of_paired_ratios(self) -> None:
        load = forms.Load(16, contended=True)
        taken = Samples(
            Sample(Key(forms.WORKLOAD, forms.case(forms.GO, load), metric), service, 1, v, "")
            for service, values in {"lockd": [90, 400, 100], "other-lockd": [30, 100, 50]}.items()
            for v in values for metric in (forms.RATE, forms.CPU)
        )
        taken.paired.add(forms.WORKLOAD)
        self.assertEqual(forms.markdown(taken, [load]).splitlines(), [
            "| Form | 16 callers, one lock | Client CPU per pair |",
            "| --- | ---: | ---: |",
            "| Go `WithLock` | 100 | 100 µs |",
            "| Go `WithLock` ÷ other build | 3.00 |  |",
        ])


class RunTest(unittest.TestCase):
    """Who comes when, and what a generator is told."""

    def test_each_round_begins_with_another_service(self) -> None:
        run = Run(["lockd", "etcd", "zookeeper"], [], 3, Scale(), Path(), Path())
        first = [run.order("pairs", number)[0] for number in (1, 2, 3, 4)]
        self.assertEqual(first, ["lockd", "etcd", "zookeeper", "lockd"])

    def test_only_services_that_take_part(self) -> None:
        run = Run(["etcd", "lockd"], [], 1, Scale(), Path(), Path())
        self.assertEqual(run.order("million", 1), ["lockd"])

    def test_second_build_runs_the_workloads_of_lockd(self) -> None:
        run = Run(["lockd", "other-lockd", "other-lockd-tls"], [], 2, Scale(), Path(), Path())
        self.assertEqual(run.order("gap", 2), ["other-lockd", "lockd"])

    def test_paired_services_take_turns_in_both_orders(self) -> None:
        self.assertEqual("".join(turns("abc", 3)), "abccbaabc")

    def test_flags_are_spelled_as_generators_take_them(self) -> None:
        self.assertEqual(flags(ttl_ms=3000, sessions=1), ["--ttl-ms", "3000", "--sessions", "1"])

    def test_counts_are_words(self) -> None:
        self.assertEqual([count(1, "session"), count(1000, "session")], ["1 session", "1,000 sessions"])


if __name__ == "__main__":
    unittest.main()
