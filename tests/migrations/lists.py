"""Reads the lists and the samples of this folder."""

import tarfile
from pathlib import Path

HERE = Path(__file__).parent


def listed(file_name):
    """The pairs of a module and a name in a list such as stored_imports.txt."""
    pairs = []
    for line in (HERE / file_name).read_text("utf-8").splitlines():
        if not line.startswith("#"):
            module, *names = line.split()
            pairs += [(f"consensus_lab.{module}", name) for name in names]
    return pairs


def unpacked(archive_name, inner_folder, target):
    """Copy one folder out of an archive of samples, and return its new place."""
    with tarfile.open(HERE / archive_name) as archive:
        for member in archive:
            if member.isfile() and member.name.startswith(f"{inner_folder}/"):
                file = target / member.name
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_bytes(archive.extractfile(member).read())
    return target / inner_folder
