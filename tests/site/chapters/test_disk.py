"""The chapter on the disk says what recovery and purging do."""

from itertools import product

from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.teaching.widgets.disk import (
    LAST,
    log_sizes,
    purged,
    recovery_after,
    replayed,
    startup_states,
    tree_after,
)
from consensus_lab.zookeeper.teaching.widgets.ensemble import member_stages
from tests.site.chapters.printed_examples import says

FOLDER = "snapshot.0   log.1   snapshot.64   log.62   snapshot.c8   log.c6"


def test_recovery_loses_only_a_half_written_entry():
    for last, moment, damaged in product((4, 8), ("half", "written"), (False, True)):
        found = recovery_after(last, moment, damaged)
        assert found.last_zxid == int(found.data) == last - (moment == "half")
        assert found.loaded_zxid == found.snapshots[damaged]


def test_a_fuzzy_snapshot_never_existed_and_the_replay_repairs_it():
    live, saved = replayed(3)
    assert saved not in live.values()
    assert [replayed(zxid)[1] for zxid in (4, 5, 6)] == [("1", "2"), ("1", "1"), live[6]]


def test_the_example_folder_needs_the_logs_that_the_page_names(tmp_path):
    assert says("disk", FOLDER)
    for name in FOLDER.split():
        (tmp_path / name).touch()
    folder = DataDir(tmp_path, tmp_path)
    assert [log.path.name for log in folder.logs_after(0xC8)] == ["log.c6"]
    assert {path.name for path in folder.purge(0x64)} == {"snapshot.0", "log.1"}


def test_a_lone_server_listens_only_with_its_data_and_serves_last():
    states = startup_states("used")
    assert [state.listens for state in states] == [False] * 3 + [True] * 4
    assert [state.serves for state in states] == [False] * 6 + [True]
    assert (states[2].zxid, states[2].session_count) == (LAST, 1)
    assert [state.listens for state in startup_states("no snapshots")] == [False, False]


def test_a_member_serves_only_with_a_majority_and_after_it_has_caught_up():
    assert len(member_stages(0)) == 1
    for others in (1, 2):
        n1 = [world.processes["n1"] for world in member_stages(others)]
        assert [len(each.log) for each in n1] == [1, 1, 1, 3, 3]
        assert [each.zab_state.name == "BROADCAST" for each in n1] == [False] * 4 + [True]
        assert n1[-1].leader == "n3"


def test_preallocation_saves_changes_of_the_size():
    assert [len({size for _, size in log_sizes(block)}) for block in (0, 64)] == [6, 1]


def test_a_purge_does_not_count_a_half_snapshot_and_loses_nothing():
    whole, half = purged(3, False), purged(3, True)
    assert whole.deleted - half.deleted == {"snapshot.6", "log.4"}
    assert "log.7" not in whole.deleted
    assert whole.last_zxid == half.last_zxid == LAST


def test_equal_acls_share_a_number_and_an_ephemeral_node_ends_with_its_session():
    nodes = tree_after(3).nodes
    assert nodes["/a"].acl != nodes["/a/b"].acl == nodes["/a/c"].acl
    assert "/a/c" not in tree_after(4).nodes
