"""The chapter on the server says what the server does."""

from consensus_lab.site.widgets import ensemble_chain, session_ids
from consensus_lab.zookeeper.core.sessions import ExpiryQueue
from tests.course.printed_examples import check_examples, says


def test_the_examples_print_what_the_page_shows(tmp_path):
    check_examples("zookeeper-inside", tmp_path)


def test_the_table_of_buckets_is_what_the_tracker_computes():
    for now in (2500, 3000, 3900, 4100):
        bucket = ExpiryQueue(2000, 0).round_up(now + 10_000) // 1000
        assert says("zookeeper-inside", f"| {now / 1000} | {now / 1000 + 10} | {bucket} |")


def test_the_leader_applies_at_step_5_and_the_follower_at_step_6():
    show = ensemble_chain.widget().show
    cells = {step: show(step).picture.body.cells for step in (4, 5, 6)}
    assert cells[4]["Sync", "n3"].text == "on disk"
    applied = [{node for row, node in each if row == "Final"} for each in cells.values()]
    assert applied == [set(), {"n3"}, {"n1", "n3"}]


def test_the_server_gives_the_ids_of_the_example():
    assert session_ids.session_id(2, 0, 2) == 0x02_0005265C00_0001
    assert session_ids.session_id(2, 1, 1) - session_ids.session_id(2, 0, 1) == 65_536
