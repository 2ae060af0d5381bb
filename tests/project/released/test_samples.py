"""The stories, traces, lectures and links that each release has written mean today what they meant then.

`samples.py` makes them. `xzcat` shows those of a release, which are in its folder.
"""

from pathlib import Path

import pytest

from tests.project.released.history import SAMPLES_FILE, releases_since, stored_by_release
from tests.project.released.meanings import KEY_FIELDS, Json, differences, meaning_of

SAMPLES = {
    f"{release}:{name}": files
    for release, samples in stored_by_release(SAMPLES_FILE).items()
    for name, files in samples.items()
}
MOST_SHOWN = 20

WITH_EITHER_LOCK = [
    f"0.4.0:story:three-phase-commit/{name}"
    for name in ("vote-times-out", "never-asked", "coordinator-recovers", "all-crash", "crashes-only")
]
"""0.5.0 changed when a participant locks, and shipped these files with the same text. So nothing tells which lock they
mean. They take the same steps with both, but write other records."""
RENAMED_INVARIANT = ("NB", "NONBLOCKING")
"""Since 0.5.0, reports use the second name."""


def expected_of(sample: str, meaning: Json) -> Json:
    """The stored meaning, except for what has changed on purpose."""
    expected = dict(meaning)
    if sample in WITH_EITHER_LOCK and "effects" in meaning:
        del expected["effects"]
        expected["end"] = {node: state.copy() for node, state in meaning["end"].items()}
        for state in expected["end"].values():
            del state["journal"]

    old, new = RENAMED_INVARIANT
    if "violations" in meaning:
        expected["violations"] = [[step, new if name == old else name] for step, name in meaning["violations"]]
    if "violated" in meaning:
        expected["violated"] = [new if name == old else name for name in meaning["violated"]]
    return expected


@pytest.mark.long
@pytest.mark.parametrize("sample", SAMPLES)
def test_a_sample_means_what_it_meant_to_its_release(sample: str, tmp_path: Path):
    files = SAMPLES[sample]
    assert files
    for name, stored in files.items():
        (tmp_path / name).write_text(stored["text"], "utf-8")
    found = []
    for name, stored in files.items():
        found += differences(expected_of(sample, stored["meaning"]), meaning_of(tmp_path / name), name)
    assert found[:MOST_SHOWN] == []


@pytest.mark.parametrize("release", releases_since("0.4.0"))  # the first release with lectures and links
def test_every_release_has_samples_of_each_kind(release: str):
    kinds = {sample.split(":")[1] for sample in SAMPLES if sample.startswith(f"{release}:")}
    assert kinds >= {"story", "lecture", "link"}


@pytest.mark.parametrize(
    ("then", "now", "expected"),
    [
        ({"a": [1, {"b": 2}]}, {"a": [1, {"b": 2}], "new": 3}, []),
        ({"a": [1, {"b": 2}]}, {"a": [1, {"b": 3}]}, ["/a/1/b was 2, and is 3"]),
        ({"a": 1}, {}, ["/a is missing"]),
        ({"a": {}}, {"a": None}, ["/a was {}, and is None"]),
        ({"a": [1, 2]}, {"a": [1]}, ["/a had 2 items, and has 1"]),
        ({KEY_FIELDS: {"a": 1, "b": 2}}, {KEY_FIELDS: {"b": 3}}, ["/key fields/b was 2, and is 3"]),
    ],
    ids=["new key", "changed", "lost key", "lost table", "shorter", "private key"],
)
def test_a_difference_is_named_by_its_path(then: Json, now: Json, expected: list[str]):
    assert list(differences(then, now)) == expected
