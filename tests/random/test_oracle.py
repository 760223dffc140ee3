"""Each rule of the oracle, on a history that breaks it and on similar ones that do not."""
import unittest
from math import inf

import app
import known
from history import Canary, Command, Divergence, History, Loss, Read, Report, Request, Reset, Span, Status, Unmet
from oracle import Violation, hidden_rows, judge


def kinds(**records):
    return [violation.kind for violation in judge(History(**records))]


def request(time, target="route", **fields):
    return Request(time, time + 1, target, 1, **fields)


class Writes(unittest.TestCase):
    def needed(self, *resets):
        """Of the rows written at 10, 20, 30, 40 and 50 s, those whose loss is a violation."""
        rows = frozenset({10, 20, 30, 40, 50})
        writes = [request(row, "db", row=row) for row in rows]
        return {row for row in rows if kinds(requests=writes, resets=list(resets), reads=[Read(60, 61, "db", rows - {row})]) == ["lost-write"]}

    def test_every_acknowledged_write_is_needed(self):
        self.assertEqual(self.needed(Reset(35, 36, "queue")), {10, 20, 30, 40, 50})

    def test_failed_and_concurrent_writes_are_not(self):
        writes = [request(1, "db", row=1, error="timeout"), request(4.5, "db", row=2)]
        self.assertNotIn("lost-write", kinds(requests=writes, reads=[Read(5, 6, "db", frozenset())]))

    def test_removal(self):
        self.assertEqual(self.needed(Reset(35, 36, "db")), {40, 50})

    def test_restore_discards_only_what_came_after_the_copy(self):
        self.assertEqual(self.needed(Reset(35, 45, "db", saved=20.5)), {10, 50})

    def test_restore_brings_back_removed_rows(self):
        self.assertEqual(self.needed(Reset(25, 26, "db"), Reset(45, 46, "db", saved=15)), {10, 50})

    def test_copy_lacks_rows_that_were_removed_before_it(self):
        self.assertEqual(self.needed(Reset(15, 16, "db"), Reset(45, 46, "db", saved=25)), {20, 50})

    def test_failed_restore_may_have_either_result(self):
        self.assertEqual(self.needed(Reset(35, inf, "db", saved=15, succeeded=False)), {10})
        self.assertEqual(self.needed(Reset(25, 26, "db"), Reset(35, 45, "db", saved=15, succeeded=False)), {50})

    def test_writes_of_a_second_writer_must_be_in_a_reported_copy(self):
        def verdict(*divergences):
            return kinds(requests=[request(20, "db", row=1, host=3)], resets=[Reset(10, 11, "db", saved=5)],
                         divergences=list(divergences), reads=[Read(60, 61, "db", frozenset())])

        self.assertEqual(verdict(Divergence(10, inf, "db", 3)), [])
        self.assertEqual(verdict(Divergence(10, 30, "db", 3, frozenset({1}))), [])
        for wrong in ([], [Divergence(10, 30, "db", 3)], [Divergence(10, 30, "db", 2, frozenset({1}))], [Divergence(10, 15, "db", 3, frozenset({1}))]):
            self.assertEqual(verdict(*wrong), ["lost-write"])

    def test_failover_may_lose_only_the_reported_rows(self):
        for time, host, lost in (15, 3, False), (5, 3, True), (25, 3, True), (15, 2, True):
            self.assertEqual(kinds(requests=[request(time, "db", row=1, host=host)], losses=[Loss(10, 20, "db", 3)],
                                   reads=[Read(60, 61, "db", frozenset())]), ["lost-write"] * lost)

    def test_lost_rows_must_be_served_or_in_a_listed_copy(self):
        def hidden(**records):
            writes = [request(row, "db", row=row, host=3) for row in (5, 12, 14, 16)]
            return hidden_rows(History(requests=writes, losses=[Loss(10, 20, "db", 3)], **records), frozenset({12}))

        self.assertEqual(hidden(recovered={14}), {16})
        self.assertEqual(hidden(resets=[Reset(1, 2, "db"), Reset(30, 31, "queue")]), {14, 16})
        self.assertEqual(hidden(resets=[Reset(30, 31, "db")]), set())

    def test_a_later_loss_has_its_own_circumstances(self):
        history = History(requests=[request(1, "db", row=1), request(11, "db", row=2)], spans=[Span(2, 5, "drain"), Span(12, 15, "move")],
                          reads=[Read(time, time + 1, "db", frozenset()) for time in (5, 8, 15)])
        self.assertEqual([violation.circumstances for violation in judge(history)], [{"drain"}, {"move"}])


class Releases(unittest.TestCase):
    def test_rejected_release_serves(self):
        self.assertEqual(kinds(rejected={2: 10}, requests=[request(9, release=2), request(11, release=1)]), [])
        self.assertEqual(kinds(rejected={2: 10}, requests=[request(11, release=2)]), ["rejected-release"])

    def test_one_job_run_may_finish(self):
        runs = [request(time, "job", release=2) for time in (11, 15)]
        self.assertEqual(kinds(rejected={2: 10}, job_runs=runs[:1]), [])
        self.assertEqual(kinds(rejected={2: 10}, job_runs=runs), ["rejected-release"])

    def test_only_the_route_reaches_a_canary(self):
        self.assertEqual(kinds(canaries=[Canary(0, 10, 2)], requests=[request(5, release=2), request(11, "port", release=2)]), [])
        self.assertEqual(kinds(canaries=[Canary(0, 10, 2)], requests=[request(5, "port", release=2)]), ["canary-exposed"])

    def test_defective_canary(self):
        for target, release, expected in ("route", 2, []), ("route", 1, ["failed-request"]), ("port", 2, ["defect-promoted"]):
            self.assertEqual(kinds(canaries=[Canary(0, inf, 2, True)], requests=[request(5, target, release=release, error="500")]), expected)


class Definitions(unittest.TestCase):
    DEPLOYED = {definition for number in (1, 2) for definition in app.definitions(frozenset(app.FEATURES), app.Release(number))}
    API, MIGRATION = (app.Definition(service, "2", ("token-2",)) for service in ("api", "migrate"))

    def judged(self, *reports, **records):
        return kinds(deployed=self.DEPLOYED, reports=list(reports), **records)

    def test_a_definition_has_the_secrets_of_its_deployment(self):
        self.assertEqual(self.judged(Report(0, 1, self.API)), [])
        for change in {"secrets": ("token-1",)}, {"secrets": ()}, {"version": "3"}:
            self.assertEqual(self.judged(Report(0, 1, self.API._replace(**change))), ["never-deployed"])

    def test_api_returns_with_its_release(self):
        self.assertEqual(self.judged(Report(5, 9, self.API), Report(12, 12, self.API, one_off=True), rejected={2: 10}), [])
        self.assertEqual(self.judged(Report(5, 11, self.API), rejected={2: 10}), ["rejected-release"])

    def test_failed_migration_runs_again_only_if_its_result_may_be_lost(self):
        runs = [Report(time, time, self.MIGRATION) for time in (5, 50)]
        self.assertEqual(self.judged(runs[0], bad_migrations={2}), [])
        self.assertEqual(self.judged(*runs), [])
        for start, wrong in (6, False), (30, True):
            failure = Span(start, 60, "node-killed", victims=frozenset({1}))
            self.assertEqual(self.judged(*runs, bad_migrations={2}, spans=[failure]), ["rejected-release"] * wrong)


class Requests(unittest.TestCase):
    def test_downtime_explains_only_its_targets_and_its_time(self):
        spans = [Span(10, 20, "restart", downtime=frozenset({"db"}))]
        for time, target, failed in (9.5, "db", False), (8, "db", True), (21, "db", True), (15, "route", True):
            self.assertEqual(kinds(spans=spans, requests=[request(time, target, error="refused")]), ["failed-request"] * failed)

    def test_failure_of_an_uninvolved_node_explains_no_failed_write(self):
        for victim, failed in (1, False), (2, False), (3, True):
            spans = [Span(0, 9, "node-killed", victims=frozenset({victim}))]
            self.assertEqual(kinds(spans=spans, requests=[request(5, "db", host=2, error="timeout")]), ["failed-request"] * failed)


class Health(unittest.TestCase):
    def judged(self, failures, warning_at=None, stopped=False):
        return kinds(spans=[Span(0, inf, "downtime", app.WEB, stopped=stopped)], requests=[request(t, error="503") for t in failures],
                     statuses=[Status(t, t, "warning" if t == warning_at else "healthy") for t in range(200)])

    def test_healthy_during_a_long_outage(self):
        self.assertEqual(self.judged([*range(100), 190]), ["false-health"])

    def test_short_reported_or_intended_outages(self):
        self.assertEqual(self.judged([*range(50), *range(100, 150)]), [])
        self.assertEqual(self.judged(range(100), warning_at=50), [])
        self.assertEqual(self.judged(range(100), stopped=True), [])


class Endings(unittest.TestCase):
    def test_a_command_may_fail_but_must_end(self):
        self.assertEqual(kinds(commands=[Command(0, 1, "up", code) for code in (0, 6, None, -11)]), ["command-hangs", "command-crashes"])

    def test_unmet_condition(self):
        self.assertEqual(kinds(unmet=[Unmet(0, 1, "leftover", "volume", "")]), ["leftover"])


class KnownFailures(unittest.TestCase):
    def test_every_word_must_match(self):
        violation = Violation("outage", "db", frozenset({"a", "b"}), "")
        self.assertTrue(known.matches("outage db|job a b|c", violation))
        for pattern in ("lost-write db a", "outage job a", "outage db a c"):
            self.assertFalse(known.matches(pattern, violation))

    def test_no_entry_matches_ordinary_circumstances(self):
        ordinary = frozenset({*app.FEATURES, "deploy", "downtime", "recover"})
        for pattern in (pattern for entry in known.KNOWN for pattern in entry.patterns):
            kind, subject = (word.split("|")[0] for word in pattern.split()[:2])
            self.assertFalse(known.matches(pattern, Violation(kind, subject, ordinary, "")), pattern)
