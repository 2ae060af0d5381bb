# Grades each push. The job fails until all exercises pass, and its summary shows the marks.
name: Autograding Tests
on: [push, workflow_dispatch]
permissions:
  contents: read
jobs:
  run-autograding-tests:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - name: Install
        run: python -m pip install "@PACKAGE@"
      - name: Grade
        run: |
          status=0
          consensus-lab grade @GRADED@ --strict > "$RUNNER_TEMP/marks.txt" || status=$?
          sed 's/^/    /' "$RUNNER_TEMP/marks.txt" | tee -a "$GITHUB_STEP_SUMMARY"
          exit $status
