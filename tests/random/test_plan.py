"""The generator, the text form and the shrinker."""
import os
import subprocess
import unittest
from pathlib import Path

from plan import generate, normalize, parse
from shrink import shrink
from steps import KINDS

HERE = Path(__file__).resolve().parent
PLANS = [generate(seed) for seed in range(300)]


class Generator(unittest.TestCase):
    def test_another_process_generates_the_same_plan(self):
        for hash_seed in "12":
            text = subprocess.check_output([HERE / "run", "--print", "7"], env=os.environ | {"PYTHONHASHSEED": hash_seed}, text=True)
            self.assertEqual(parse(text), PLANS[7])

    def test_plans_survive_their_text_form(self):
        for plan in PLANS:
            self.assertEqual(parse(str(plan)), plan)

    def test_seeds_choose_every_step_except_sabotage(self):
        self.assertEqual({step.kind for plan in PLANS for step in plan.steps}, {name for name in KINDS if not name.startswith("sabotage")})

    def test_failures_overlap_commands(self):
        pairs = [[KINDS[step.kind] for step in group] for plan in PLANS for group in plan.groups() if len(group) == 2]
        self.assertGreater(sum(bool(first.commands) and "failure" in second.sets for first, second in pairs), len(PLANS) / 20)

    def test_saved_plans_are_valid(self):
        self.assertTrue([parse(file.read_text()) for file in HERE.glob("plans/*.plan")])

    def test_invalid_plans_are_refused(self):
        for text in ("", "backup", "app typo", "app\ntypo", "app\n+1", "app\nscale", "app\nscale replicas=x", "app\nrepair", "app\n+1 rebalance"):
            with self.subTest(text), self.assertRaises(ValueError):
                parse(text)


class Shrinker(unittest.TestCase):
    PLAN = parse("""app canary job queue
                    backup
                    stage change=code
                    rotate-ca
                    +0.5 scale replicas=4
                    run-job
                    decide verdict=abort
                    restart service=queue""")

    def shrunk(self, fails, batch_size=1):
        tried = []

        def fail(plans):
            tried.extend(plans)
            return [fails(str(plan)) for plan in plans]

        result = [self.PLAN, *shrink(self.PLAN, fail, batch_size)][-1]
        self.assertEqual(tried, [normalize(plan) for plan in tried])
        return str(result)

    def test_keeps_the_cause_and_its_preconditions(self):
        for batch_size in (1, 4):
            self.assertEqual(self.shrunk(lambda text: "scale" in text and "abort" in text, batch_size),
                             "app canary\nstage change=code\nscale replicas=4\ndecide verdict=abort\n")

    def test_keeps_an_overlap_only_if_it_matters(self):
        self.assertEqual(self.shrunk(lambda text: "rotate-ca\n+0.5" in text), "app\nrotate-ca\n+0.5 scale replicas=4\n")
        self.assertEqual(self.shrunk(lambda text: "rotate-ca" in text and "scale" in text), "app\nrotate-ca\nscale replicas=4\n")

    def test_keeps_a_plan_whose_failure_does_not_recur(self):
        self.assertEqual(self.shrunk(lambda text: False), str(self.PLAN))

    def test_reaches_the_empty_plan(self):
        self.assertEqual(self.shrunk(lambda text: True), "app\n")
