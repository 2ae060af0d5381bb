#!/usr/bin/env bash
# Runs once, when Gradescope builds the image. Its own Python is too old for consensus_lab, so uv fetches a newer one.
set -eu
apt-get update
apt-get install -y python3-venv
python3 -m venv /autograder/uv
/autograder/uv/bin/python -m pip install uv
export UV_PYTHON_INSTALL_DIR=/autograder/python # not in root's home folder, which submissions can't read
mkdir -p "$UV_PYTHON_INSTALL_DIR"
/autograder/uv/bin/uv venv --python 3.15 --managed-python --seed --link-mode copy /autograder/venv
/autograder/venv/bin/python -m pip install -r /autograder/source/requirements.txt
chmod -R a+rX /autograder/python /autograder/venv /autograder/source # submissions run as nobody; the grader closes the hidden tests
