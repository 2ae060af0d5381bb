#!/usr/bin/env bash
# Runs once, when Gradescope builds the image. consensus_lab needs Python 3.11 or newer, which 22.04 must install.
set -eu
apt-get update
python=$(command -v python3.13 || command -v python3.12 || command -v python3.11 || command -v python3.14 || command -v python3.15 || true)
if [ -z "$python" ]; then
    apt-get install -y python3.11
    python=$(command -v python3.11)
fi
apt-get install -y "$(basename "$python")-venv"
"$python" -m venv /autograder/venv
/autograder/venv/bin/python -m pip install -r /autograder/source/requirements.txt
chmod -R a+rX /autograder/venv /autograder/source # submissions run as nobody; the grader closes the hidden tests
