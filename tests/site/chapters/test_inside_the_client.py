"""The chapter on the client says what the client does."""

from consensus_lab.zookeeper.teaching.widgets.client import SessionStart, host_ring
from tests.site.chapters.printed_examples import check_examples


def test_the_examples_print_what_the_page_shows(tmp_path):
    check_examples("inside-the-client", tmp_path)


def first_step(part, words):
    contents = [board.body.stations[part].occupants for board in SessionStart().boards]
    return next(step for step, occupants in enumerate(contents, 1) if occupants and words in occupants[0].chip.text)


def test_the_client_is_connected_three_steps_before_its_watcher_knows():
    assert len(SessionStart().boards) == 16
    assert first_step("ClientCnxn", "CONNECTED") == 13
    assert first_step("waitingEvents", "CONNECTED") == 15
    assert first_step("Watcher", "CONNECTED") == 16


def test_the_lost_server_comes_last_and_the_pause_is_before_it():
    rings = {count: host_ring.show(attempts=count, lost="C", up="").picture.body for count in range(1, 7)}
    assert [ring.pipes[0].target for ring in rings.values()] == list("ABCABC")
    assert rings[1].ring == ("B", "C", "A")
    states = {count: ring.stations["client"].occupants[-1].chip.text for count, ring in rings.items()}
    assert [count for count, state in states.items() if state == "paused first"] == [3, 6]


def test_both_threads_run_from_step_six_and_the_second_calls_the_watcher():
    assert first_step("SendThread", "runs") == first_step("EventThread", "runs") == 6
    assert first_step("EventThread", "calls the watcher") == 16
