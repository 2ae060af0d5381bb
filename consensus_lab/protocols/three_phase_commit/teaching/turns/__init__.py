"""The turns of three-phase commit. consensus_lab/steps/README.md explains the files."""
