"""The turns of three-phase commit. course/steps/README.md explains the files."""
