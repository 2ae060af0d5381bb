# The quick tests, a step, the site and real servers on the three systems that students have.
# `.ci/run` is the whole check, on Linux.
name: Systems

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-latest, macos-latest, ubuntu-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    env:
      PYTHONUTF8: "1" # the tests read their own files as UTF-8
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - name: Install
        run: python -m pip install -c constraints.txt -e ".[test]"
      - name: Quick tests
        run: python -m pytest -q -n auto --dist loadfile --timeout 600 -m "not long"
      - name: A step with its verdict, a page of the local site, and the guided visit
        if: ${{ !cancelled() }}
        env:
          PYTHONUTF8: "0" # as on a student's machine
        run: python -m pytest -v --timeout 900 tests/project/compatibility/live/course.py tests/zookeeper/teaching/visit/test_guided_visit.py
      - name: Real servers, and the live test of lesson 16
        if: ${{ !cancelled() }}
        env:
          PYTHONUTF8: "0" # as on a student's machine
        run: >-
          python -m pytest -v --timeout 900 tests/project/compatibility/live/servers.py tests/project/compatibility/live/solutions.py
          -k "servers.py or 16_ensemble"
