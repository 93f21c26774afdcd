name: Test

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        include:
          - steps: run readme build lint
          - steps: run slow simulation
          - { steps: run system, shard: 1/3 }
          - { steps: run system, shard: 2/3 }
          - { steps: run system, shard: 3/3 }
          - steps: run portable load
          - steps: long newcomer
    runs-on: ubuntu-latest
    # The scripts expect root on Debian 12.
    container: node:26-bookworm
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade tests build earlier releases.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --global --add safe.directory "$PWD"
      - run: bash .ci/${{ matrix.steps }}
        env:
          SHARD: ${{ matrix.shard }}

  npm-test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # The tests download PostgreSQL with it.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: npm ci && npm test
      - run: npm test -- --slow
      - run: npm run load -- device-auth --duration 1 --rounds 1

  # The build does not run on Windows.
  build-for-windows:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - uses: actions/upload-artifact@v7
        with:
          name: dist-for-windows
          path: dist
          retention-days: 1

  halod-on-windows:
    needs: build-for-windows
    runs-on: windows-latest
    timeout-minutes: 20
    env:
      TAP_TIMEOUT: 600
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Some versions of npm run `prepare`, which needs a POSIX shell, despite --ignore-scripts.
      - run: npm pkg delete scripts.prepare && npm ci --ignore-scripts
      - uses: actions/download-artifact@v8
        with:
          name: dist-for-windows
          path: dist
      # These need neither a server nor a POSIX system. The test runner needs both.
      - run: |
          $failed = @()
          foreach ($name in 'windows/journey', 'windows/commands.test', 'parts.test', 'prompt.test',
              'hook-remote.test', 'hook-gateway-route.test') {
            node "dist/test/apps/halod/$name.js"
            if ($LASTEXITCODE -ne 0) { $failed += $name }
          }
          if ($failed) { throw "Failed: $failed" }

  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - run: docker build --file deploy/container/Dockerfile --tag halos .
      - name: Serve a request on the native front end
        run: |
          docker run --detach --name halos --publish 127.0.0.1:8080:8080 halos serve --data-dir /var/lib/halos --front native
          trap 'docker logs halos' EXIT
          curl --fail --retry 60 --retry-delay 1 --retry-all-errors http://127.0.0.1:8080/readyz

  vulnerabilities:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Also builds, which writes the bill of materials.
      - run: npm ci
      - uses: anchore/scan-action@v7
        with:
          sbom: dist/src/sbom.cdx.json
          severity-cutoff: high
          output-format: table
