from tests.released.new_version import rewrite

FILES = {
    "consensus_lab/__init__.py": '__version__ = "{version}"\n',
    "consensus_lab/protocols/paxos/paxos.lecture": "release: {version}\nsay: Since 1.2.0, it is so.\n",
    "consensus_lab/protocols/paxos/turn.wait.txt": "release: {version}\n",
    "lessons/03_paxos/steps.toml": 'format = 2\nrelease = "{version}"\n',
    "lessons/03_paxos/pinned.txt": "release: 1.1.0\n",
    "consensus_lab/old_versions/story.txt": "release: 1.2.0\n",
}


def test_a_new_version_changes_only_the_lines_that_name_the_current_release(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text.format(version="1.2.0"), encoding="utf-8")
    assert len(rewrite(tmp_path, "1.2.0", "1.3.0")) == 4
    for name, text in FILES.items():
        assert (tmp_path / name).read_text(encoding="utf-8") == text.format(version="1.3.0")
