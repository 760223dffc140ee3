# The merge gate for each change; all tiers and the long forms each week and for a release. actionlint checks this file; it has not run on GitHub.
name: tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 1 * * 6"
  workflow_dispatch:
  workflow_call: # release.yml

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    outputs:
      commands: ${{ steps.list.outputs.commands }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          commands() {
            case $GITHUB_EVENT_NAME:$GITHUB_REF_TYPE in
            schedule:* | workflow_dispatch:* | *:tag)
              printf '%s\n' "env ORLOP_PRESET=release tests/run"{," --second "{tests,sanitizers,lint}} "tests/run --third "{tests,debian,vm}
              sed -n 's|^\([a-z0-9]*\)/.*|tests/run --full \1|p' tests/full/list | sort -u
              ;;
            *) printf '%s\n' tests/run "tests/run --changed "{tests,sanitizers,lint} ;;
            esac
          }
          echo "commands=$(commands | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.command }}
    needs: plan
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ contains(matrix.command, '--full') && 360 || 90 }}
    strategy:
      fail-fast: false
      matrix:
        command: ${{ fromJSON(needs.plan.outputs.commands) }}
    container:
      image: debian:12
      # The tests create namespaces, cgroups and loop devices. Their overlay mounts cannot lie on the container's own overlay.
      options: --privileged --cgroupns=host --init
      volumes: [/tmp, /var/tmp, "/dev:/dev", "/lib/modules:/lib/modules:ro"]
    steps:
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends git ca-certificates bzip2
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build the previous release
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: deploy/install-toolchain /opt/toolchain && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - run: $COMMAND
        env:
          COMMAND: ${{ matrix.command }}
          ORLOP_BASE: ${{ github.event.pull_request.base.sha || (github.ref_type == 'branch' && github.event.before) || '' }}
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: results-${{ strategy.job-index }}
          path: build/results
