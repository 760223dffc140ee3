#!/bin/bash
# workflows.sh accepts a valid workflow, and rejects one whose job depends on an unknown job.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
job='runs-on: ubuntu-latest, steps: [{run: make}]'
tests/check/workflows.sh - <<<"{on: push, jobs: {test: {$job}}}" || exit # also passes on a skip
expect_output 1 'needs job "build" which does not exist' tests/check/workflows.sh - <<<"{on: push, jobs: {test: {needs: build, $job}}}"
