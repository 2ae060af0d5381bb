"""What the chapter on watches says about events, also after a reconnect, is what client and server do."""

from itertools import product

from consensus_lab.board.deck import deck_of
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.zookeeper.teaching.widgets.watches import CHANGES, STATES, WATCHES, client_events, events_of
from tests.site.chapters.printed_examples import check_examples


def test_the_example_prints_what_the_page_shows(tmp_path):
    check_examples("watches", tmp_path)


def test_each_watch_hears_of_its_changes_and_of_no_others():
    created, deleted, data, children = "NodeCreated", "NodeDeleted", "NodeDataChanged", "NodeChildrenChanged"
    told = {case: got for case in product(WATCHES, CHANGES) if (got := events_of(*case, False))}
    assert told == {
        ("data", "twice"): [data],
        ("children", "create"): [children],
        ("children", "come and go"): [children],
        ("exists", "create"): [created],
        ("exists", "come and go"): [created],
        ("persistent", "twice"): [data, data],
        ("persistent", "create"): [children],
        ("persistent", "come and go"): [children, children],
        ("recursive", "twice"): [data, data],
        ("recursive", "child"): [data],
        ("recursive", "create"): [created],
        ("recursive", "come and go"): [created, deleted],
    }


def test_a_disconnect_hides_a_node_that_came_and_went_and_all_from_a_persistent_watch():
    for watch, change in product(WATCHES, CHANGES):
        is_missed = watch in ("persistent", "recursive") or (watch, change) == ("exists", "come and go")
        assert events_of(watch, change, True) == ([] if is_missed else events_of(watch, change, False))


def test_the_board_shows_the_writes_in_the_gap_in_grey():
    deck = deck_of(load_scenario("zookeeper/two-tables").perform())
    chips = [item.chip for item in deck.scene(deck.decisive, details=True).board.body.items.values()]
    assert [chip.tone for chip in chips if chip.text.startswith("SetData")] == ["amber", "grey", "grey"]


def test_a_write_during_an_outage_is_heard_only_if_the_session_lives():
    def told(fate):
        return [event.path or STATES[event.state][0] for event in client_events(fate, True).events]

    assert told("away") == ["SyncConnected", "Disconnected"]
    assert told("back") == ["SyncConnected", "Disconnected", "SyncConnected", "/a"]
    assert told("late") == ["SyncConnected", "Disconnected", "Expired"]
    assert [client_events(fate, False).is_watching for fate in ("back", "late")] == [True, False]
