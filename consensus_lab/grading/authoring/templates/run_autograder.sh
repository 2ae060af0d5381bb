#!/usr/bin/env bash
# Runs for each submission. AUTOGRADER is set only to try this elsewhere.
home=${AUTOGRADER:-/autograder}
export PYTHONPATH="$home/source"
exec "${PYTHON:-$home/venv/bin/python}" -P -m consensus_lab.course.classroom.autograder "$home" @ASSIGNED@
