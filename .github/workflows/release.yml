# A tag such as v0.6.0 builds, tests and signs a release, installs it on Ubuntu, and attaches it to a draft.
# The secret RELEASE_SIGNING_KEY is an SSH private key without a passphrase. actionlint checks this file; it has not run on GitHub.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/tests.yml

  # The client has never run on a Mac. If this job fails, the release goes ahead without its archive.
  macos:
    runs-on: macos-26
    timeout-minutes: 30
    continue-on-error: true
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: grep -v '^#' deploy/packages/homebrew | xargs brew install
      - run: deploy/package-macos build/dist
      - name: Run the client from its archive
        run: |
          tar -xzf build/dist/*.tar.gz -C "$RUNNER_TEMP" --strip-components=1
          tests/release/client_runs.sh "$RUNNER_TEMP/bin/orlop"
      - uses: actions/upload-artifact@v6
        with:
          name: macos
          path: build/dist

  build:
    needs: macos
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container: debian:12
    steps:
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends git ca-certificates bzip2
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # deploy/release clones the repository
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - name: Check that the tag is the project's version
        run: grep -F "project(orlop VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: deploy/install-toolchain /opt/toolchain && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - run: deploy/install-packages build package release kernel
      - run: deploy/release --sources build/dist
      - uses: actions/download-artifact@v7
        with:
          pattern: macos # unlike a name, a pattern may match nothing
          merge-multiple: true
          path: build/dist
      - name: Add the macOS client to the checksums
        run: cd build/dist && sha256sum install.sh orlop* >SHA256SUMS
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: build/dist

  # The key is used only here, where no code of the repository or of its dependencies runs.
  sign:
    needs: [test, build]
    runs-on: ubuntu-24.04
    environment: release
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - env:
          KEY: ${{ secrets.RELEASE_SIGNING_KEY }}
        run: |
          key=$RUNNER_TEMP/key
          (umask 077 && printf '%s\n' "${KEY:?set the secret RELEASE_SIGNING_KEY}" >"$key")
          ssh-keygen -Y sign -f "$key" -n orlop-release SHA256SUMS
          ssh-keygen -y -f "$key" >release.pub
          rm "$key"
      - uses: actions/upload-artifact@v6
        with:
          name: signature
          path: |
            SHA256SUMS.sig
            release.pub

  install:
    needs: sign
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: "{release,signature}"
          merge-multiple: true
      - run: sudo sh install.sh --dependencies --public-key release.pub "orlop-${GITHUB_REF_NAME#v}-linux-amd64.tar.gz"
      - name: Deploy an app
        run: |
          echo '{name: check, services: {web: {image: nginx, ports: ["127.0.0.1:8080:80"]}}}' >compose.yaml
          sudo orlop up -d --wait
          curl --fail --silent --show-error http://127.0.0.1:8080/

  publish:
    needs: install
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: "{release,signature}"
          merge-multiple: true
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          rm release.pub # a key that comes with the files proves nothing
          glibc=$(sed -n 's/^glibc-amd64 //p' BUILDINFO)
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md. On Linux, it needs glibc $glibc or later." ./*
