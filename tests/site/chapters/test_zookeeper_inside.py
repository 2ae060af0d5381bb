"""The chapter on the server says what the server does."""

from consensus_lab.zookeeper.core.sessions import ExpiryQueue
from consensus_lab.zookeeper.teaching.requests.journeys import example
from consensus_lab.zookeeper.teaching.widgets.ensemble import ensemble_chain, request_steps
from consensus_lab.zookeeper.teaching.widgets.wire import session_id
from tests.site.chapters.printed_examples import check_examples, says


def test_the_examples_print_what_the_page_shows(tmp_path):
    check_examples("zookeeper-inside", tmp_path)


def test_the_table_of_buckets_is_what_the_tracker_computes():
    for now in (2500, 3000, 3900, 4100):
        bucket = ExpiryQueue(2000, 0).round_up(now + 10_000) // 1000
        assert says("zookeeper-inside", f"| {now / 1000} | {now / 1000 + 10} | {bucket} |")


def test_the_leader_applies_at_step_5_and_the_follower_at_step_6():
    steps = [ensemble_chain.show(step=step).picture.body.stations for step in (4, 5, 6)]
    assert steps[0]["leader Sync"].occupants[0].chip.text == "on disk"
    assert [bool(stations["leader Final"].occupants) for stations in steps] == [False, True, True]
    assert [bool(stations["follower Final"].occupants) for stations in steps] == [False, False, True]


def test_the_server_gives_the_ids_of_the_example():
    assert session_id(2, 0, 2) == 0x02_0005265C00_0001
    assert session_id(2, 1, 1) - session_id(2, 0, 1) == 65_536


def test_the_chapter_and_its_lecture_name_the_steps_of_the_recorded_request():
    steps = dict(enumerate(example().steps, 1))
    told = {number: (step.kind, step.server) for number, step in steps.items()}
    assert [number for number in range(1, 15) if steps[number].kind == "fsync"] == [11, 12]
    assert (told[11], told[12], told[25], steps[25].name) == (("fsync", 3), ("fsync", 2), ("send", 1), "ACK")
    assert [(number, step.ok) for number, step in steps.items() if step.kind == "ask"] == [(13, False), (15, True)]
    assert {("reply", 1), ("fire", 2)} <= {told[number] for number in range(16, 25)}
    assert request_steps.controls()[0].start + 1 == 15
