"""`play --attach` keeps what it has shown when the files of the ensemble go away or are damaged."""

from pathlib import Path

import pytest

from consensus_lab.zookeeper.teaching.recordings.following import Following
from tests.project.remembered.damage import DAMAGE
from tests.zookeeper.serve.ensemble.test_recordings import RECORDED


@pytest.mark.parametrize("kind", ["gone", "binary", "a list", "deep lists"])
def test_following_ends_with_one_sentence(kind: str, tmp_path: Path) -> None:
    for recorded in RECORDED:
        file = tmp_path / recorded.stem / "heard.jsonl"
        file.parent.mkdir()
        file.write_bytes(b"".join(recorded.read_bytes().splitlines(keepends=True)[:5]))
    followed = Following(tmp_path)
    assert followed.news()
    if kind == "gone":  # `zk ensemble` has ended, and has deleted its folder
        file.unlink()
    else:
        file.write_bytes(file.read_bytes() + DAMAGE[kind](b"") + b"\n")
    for _ in range(2):
        assert not followed.news()
    told = [sentence for sentences in followed.captions.values() for sentence in sentences]
    assert sum("cannot be followed" in sentence for sentence in told) == 1
