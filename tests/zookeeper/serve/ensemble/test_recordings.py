"""What servers have recorded becomes one trace: the same run, which the simulator can repeat."""

import json
from pathlib import Path
from random import Random

import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.cli import main
from consensus_lab.kernel.trace import header_for
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_word
from consensus_lab.presentation.picture import remembered
from consensus_lab.protocols.zab.messages import Elected, State, Txn, Zxid
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.sim import Crash, Pause, Resume, World
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.session import LiveSession
from consensus_lab.tui.step_view.widgets.why import Rule
from consensus_lab.zookeeper.teaching.recordings import following, merging, recording
from consensus_lab.zookeeper.teaching.recordings.feed import Feed, Window
from consensus_lab.zookeeper.teaching.recordings.following import Following, newest_ensemble
from consensus_lab.zookeeper.teaching.recordings.merging import Merged, merge
from consensus_lab.zookeeper.teaching.recordings.recording import Entry, read_line, read_recordings, segments
from tests.tui.screens import on_screen, screen_text, settled
from tests.tui.test_live import watching

RECORDED = sorted((Path(__file__).parent / "recorded").glob("server*.jsonl"))
"""Of three servers: n2 led, was killed, and came back when n3 led. A client wrote at n3, and then elsewhere."""


def test_a_recorded_run_is_repeated_with_its_leaders_writes_and_crashes(tmp_path: Path) -> None:
    merged = merge(read_recordings(RECORDED))
    end = merged.trace[-1].world
    assert merged.left_out == 0
    assert not any(step.world.violations() for step in merged.trace)
    elected = dict.fromkeys(d.value.leader for d in end.decisions if isinstance(d.value, Elected))
    assert list(elected) == ["n2", "n3"]
    done = {d.value.zxid: d.value.body.what for d in end.decisions if isinstance(d.value, Txn)}
    assert [deed for deed in done.values() if "creates" in deed] == [
        "creates the node /a0 with 'x'",
        "creates the node /a1 with 'x'",
        "creates the node /a2 with 'x'",
        "creates the node /after with no data",
    ]
    assert [sentence for sentences in merged.captions.values() for sentence in sentences] == [
        "n2 leads",
        "n2 ends",
        "n3 leads",
        "n2 starts again",
    ]
    assert end.processes["n2"].state is State.FOLLOWING


def test_the_trace_of_a_recording_can_be_replayed(tmp_path: Path) -> None:
    trace = tmp_path / "run.trace"
    told = CliRunner().invoke(main, ["zk", "merge", *map(str, RECORDED), "--trace", str(trace)])
    assert told.exit_code == 0, told.output
    assert f"consensus-lab play {shell_word(str(trace))}" in told.output
    replayed = replay(*load_trace(trace))
    assert replayed.diverged is None
    assert replayed.changed is None
    assert not list(replayed.violations())


def test_servers_may_have_any_numbers(tmp_path: Path) -> None:
    paths = []
    for path in RECORDED:
        text = path.read_text()
        for old, new in (("3", "30"), ("2", "20"), ("1", "7")):
            text = text.replace(f'"n{old}"', f'"n{new}"').replace(f",{old}],", f",{new}],")
        (tmp_path / path.name).write_text(text)
        paths.append(tmp_path / path.name)
    assert merge(read_recordings(paths)).left_out == 0


def test_a_running_ensemble_is_followed_while_its_servers_write(tmp_path: Path) -> None:
    files = {path: tmp_path / path.stem / "heard.jsonl" for path in RECORDED}
    later = []
    for path, file in files.items():
        first, *others = path.read_text().splitlines(keepends=True)
        file.parent.mkdir()
        file.write_text(first)
        later += [(line, file) for line in others]
    later.sort(key=lambda written: written[0])  # each line begins with its time
    followed = Following(tmp_path)
    steps = []
    for number, (line, file) in enumerate(later):
        with file.open("a") as server:
            server.write(line)
        if number % 10 == 0:
            steps += followed.news()
    steps += followed.news()
    end = steps[-1].world
    assert [d.value.leader for d in end.decisions if d.node == "n1" and isinstance(d.value, Elected)] == ["n2", "n3"]
    assert not any(step.world.violations() for step in steps)
    assert not followed.news()


def test_nobody_is_followed_where_no_ensemble_runs(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match="no ensemble runs here"):
        Following(tmp_path)


def test_an_ensemble_is_found_once_all_its_servers_have_begun(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(following, "gettempdir", lambda: str(tmp_path))
    servers = [tmp_path / "consensus-lab-zk-a" / f"server{number}" for number in (1, 2)]
    for server in servers:
        server.mkdir(parents=True)
    (servers[0] / "heard.jsonl").touch()
    with pytest.raises(BadInput, match="wait for its leader"):
        newest_ensemble()
    (servers[1] / "heard.jsonl").touch()
    assert newest_ensemble() == servers[0].parent


def test_an_ensemble_with_a_data_folder_is_found_while_it_runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with following.ensemble_folder(tmp_path / "kept") as folder:
        (folder / "server1").mkdir(parents=True)
        (folder / "server1" / "heard.jsonl").touch()
        assert newest_ensemble() == tmp_path / "kept"
    with pytest.raises(BadInput, match="no ensemble runs"):
        newest_ensemble()


@pytest.mark.parametrize(
    ("paths", "sentence"),
    [
        (RECORDED[:2], "there is no recording of n3"),
        ([RECORDED[0], *RECORDED], "another recording of n1"),
        ([Path(__file__)], "line 1: this is no recorded event"),
    ],
)
def test_recordings_that_do_not_fit_are_refused(paths: list[Path], sentence: str) -> None:
    with pytest.raises(BadInput) as told:
        read_recordings(paths)
    assert sentence in str(told.value)


JSON = st.recursive(st.none() | st.integers() | st.text() | st.floats(), lambda inner: st.lists(inner, max_size=5))


@given(JSON.map(json.dumps) | st.text())
def test_a_line_is_an_event_or_is_refused(line: str) -> None:
    try:
        at, kind, facts = read_line(line, "a.jsonl, line 1")
    except BadInput:
        return
    assert Entry(at, "n1", kind, facts)


def emptied(sid: int, start: int, epoch: int) -> dict[str, list[Entry]]:
    """The recordings, in which this server has an empty disk at one of its starts. Its epoch is then -1 or 0."""
    recordings = read_recordings(RECORDED)
    heard = recordings[f"n{sid}"]
    at = [at for at, entry in enumerate(heard) if entry.kind == "up"][start]
    heard[at] = heard[at]._replace(facts=(*heard[at].facts[:3], epoch, epoch, ""))
    return recordings


@pytest.mark.parametrize("epoch", [-1, 0])
def test_a_server_that_returns_with_an_empty_disk_has_none_in_the_trace(epoch: int) -> None:
    """If its stand-in still had its data, the trace would show a run that never was."""
    returned = next(step for step in merge(emptied(2, 1, epoch)).trace if step.choice.verb == "recover")
    assert returned.world.processes["n2"].log == ()


def test_a_recording_cannot_begin_with_a_server_that_has_lost_its_data() -> None:
    with pytest.raises(BadInput, match="n2 had lost its data"):
        merge(emptied(2, 0, -1))


# -- the board is true, or says that it is not -------------------------------------------------------------------------


def recorded(name: str) -> dict[str, list[Entry]]:
    """`long_pause` has format 1: n3 led, and was paused for minutes. In `faults`, n1 is paused and rejoins."""
    return read_recordings(sorted((RECORDED[0].parent / name).glob("*.jsonl")))


def said_in(merged: Merged) -> list[str]:
    return [sentence for sentences in merged.captions.values() for sentence in sentences]


def deck_of(merged: Merged) -> Deck:
    return Deck(World.of(merged.cast), merged.trace, StoryNarration(captions=merged.captions))


def lagging() -> dict[str, list[Entry]]:
    """n1 has not recorded its first proposal, so its stand-in lacks that and cannot commit any later one."""
    recordings = recorded("faults")
    recordings["n1"].remove(next(entry for entry in recordings["n1"] if "PROPOSAL" in entry.facts))
    return recordings


def test_a_leader_that_wakes_from_a_long_pause_is_shown_to_follow_the_new_one() -> None:
    merged = merge(recorded("long_pause"))
    assert (merged.left_out, [each for each in said_in(merged) if "lost track" in each]) == (0, [])
    woken = merged.trace[-1].world.processes["n3"]
    assert (woken.state, woken.leader, woken.history.last_processed) == (State.FOLLOWING, "n2", (4, 5))


@pytest.mark.long
def test_a_server_that_differs_is_marked_until_it_is_picked_up_again() -> None:
    merged = merge(lagging())
    told = [each for each in said_in(merged) if each.startswith("The board") and "n1" in each]
    assert told == ["The board has lost track of n1.", "The board follows n1 again."]
    deck = deck_of(merged)
    lost, found = (deck.round_of(at) for at, said in merged.captions.items() if {*said} & {*told})
    marked = [at for at in range(deck.last + 1) if "Lost track of n1." in deck.scene(at).board.note.text]
    assert marked == [*range(lost, found)]
    assert {deck.scene(at).cards[0].badge.text for at in marked} == {"? lost track", "‖ paused"}
    assert "Lost track of n1. It says that it follows n3, in epoch 1, at 1.1." in deck.scene(lost).board.note.text
    assert not any(deck.scene(at).alarm for at in range(deck.last + 1))
    end = remembered(merged.trace[-1].world)
    assert end["n1"].replica == end["n3"].replica


@pytest.mark.parametrize(("fact", "wrong"), [(0, "observing"), (2, 9), (3, (9, 9))], ids=["role", "epoch", "zxid"])
def test_each_part_of_an_account_is_compared(fact: int, wrong: object) -> None:
    recordings = recorded("faults")
    at, entry = [(at, entry) for at, entry in enumerate(recordings["n2"]) if entry.kind == "state"][-2]
    recordings["n2"][at] = entry._replace(facts=(*entry.facts[:fact], wrong, *entry.facts[fact + 1 :]))
    assert {"The board has lost track of n2.", "The board follows n2 again."} <= {*said_in(merge(recordings))}


@pytest.mark.long
@pytest.mark.parametrize("logs", [{}, {"n3": "3.7-10"}, {"n1": "3.10-10"}, {"n1": "2.0-2/3.1-10", "n2": "3.4-10"}])
def test_logs_that_begin_at_different_places_sound_no_alarm(logs: dict[str, str], tmp_path: Path) -> None:
    """A second start. n3 remembers only 2.1 to 3.10, and has the transactions before them in a snapshot."""
    recordings = recorded("old_data")
    for node, log in logs.items():
        recordings[node][0] = (up := recordings[node][0])._replace(facts=(*up.facts[:5], log, 2))
    merged, trace = merge(recordings), tmp_path / "run.trace"
    deck = deck_of(merged)
    assert ({deck.scene(at).alarm for at in range(deck.last + 1)}, merged.left_out) == ({""}, 0)
    trace.write_text(merged.trace.text(header_for(merged.cast), merged.captions), encoding="utf-8")
    assert CliRunner().invoke(main, ["replay", "--quiet", str(trace)]).exit_code == 0


def test_a_server_may_have_nothing_but_the_snapshot_of_a_new_epoch() -> None:
    recordings = recorded("old_data")
    recordings["n3"][0] = (up := recordings["n3"][0])._replace(facts=(*up.facts[:5], segments([Zxid(4, 0)]), 2))
    assert merging.cast_of(recordings).processes["n3"].history.last_processed == (4, 0)


def test_a_committed_write_that_the_next_leader_lacks_is_called_lost() -> None:
    """n3 commits on one ACK. It was cut off, committed 1.3 alone, and came back when n2 led."""
    lost = (
        "✗ A committed write is lost: n3 had committed 1.3, but n2 is the leader of epoch 2, and its log ends at 1.2."
    )
    assert [each for each in said_in(merge(recorded("hasty"))) if "is lost" in each] == [lost]
    assert not [each for each in said_in(merge(recorded("faults"))) if "is lost" in each]


def test_a_stand_in_goes_on_connecting_for_as_long_as_its_server_does() -> None:
    recordings = recorded("faults")
    at, entry = next((at, entry) for at, entry in enumerate(recordings["n2"]) if "Connected" in entry.facts)
    recordings["n2"][at:at] = [entry._replace(kind="timer", facts=("ConnectTimeout",))] * 10
    merged = merge(recordings)
    assert (merged.left_out, [each for each in said_in(merged) if "board" in each]) == (0, [])


def test_a_stand_in_cannot_leave_its_role_unnoticed_while_its_server_reports_nothing() -> None:
    recordings = recorded("faults")
    last = recordings["n2"][-2]
    recordings["n2"].insert(-1, last._replace(kind="timer", facts=("ReadTimeout",)))
    assert "The board takes n2's word that n3 is the leader." in said_in(merge(recordings))


def test_a_stand_in_takes_the_role_that_its_server_has_come_to_by_other_rules() -> None:
    recordings = recorded("faults")
    recordings["n2"] = [entry for entry in recordings["n2"] if entry.kind not in ("vote", "timer")]
    merged = merge(recordings)
    assert [each for each in said_in(merged) if "board" in each] == ["The board takes n2's word that n3 is the leader."]
    assert merged.left_out == 0


@pytest.mark.long
@pytest.mark.parametrize("is_whole", [True, False])
def test_replay_says_what_a_trace_has_left_out(is_whole: bool, tmp_path: Path) -> None:
    merged, trace = merge(recorded("faults") if is_whole else lagging()), tmp_path / "run.trace"
    trace.write_text(merged.trace.text(header_for(merged.cast), merged.captions), encoding="utf-8")
    told = CliRunner().invoke(main, ["replay", "--quiet", str(trace)])
    assert told.exit_code == 0, told.output
    left_out = f"Left out: {merged.left_out} of {merged.events} recorded events, which the simulator could not repeat."
    assert (f"{left_out} It lost track of n1" in told.output, "Left out" in told.output) == (not is_whole,) * 2


@pytest.mark.parametrize("node", ["n1", "n2", "n3"])
def test_a_recording_that_is_cut_short_ends_the_trace_and_blames_no_server(node: str) -> None:
    recordings = recorded("faults")
    del recordings[node][35:]
    said = said_in(merge(recordings))
    assert not [each for each in said if "lost track" in each]
    assert said[-2] == f"The recording of {node} ends here, and so does the trace."


def test_a_pause_is_drawn_as_a_pause() -> None:
    deck = deck_of(merge(recorded("faults")))
    first = next(at for at in range(deck.last) if deck.scene(at).cards[0].status != "up")
    assert deck.scene(first).cards[0].badge.text == "‖ paused"
    assert deck.sentence(first) == "n1 pauses, as in a long garbage collection."


@pytest.mark.parametrize(
    ("killed", "sides", "said"),
    [
        ("n1 n2", "", "Only 1 of 3 servers is up, but 2 are needed."),
        ("n1", "n1 n2 | n3", "Neither side of the split has a majority"),
        ("", "n1 n2 | n3", "The side with n3 has 1 of 3 servers running, but 2 are needed."),
        ("n1", "", ""),
    ],
)
def test_the_board_says_why_the_servers_find_no_leader(killed: str, sides: str, said: str) -> None:
    start = World.of(merge({node: found[:1] for node, found in recorded("faults").items()}).cast)
    steps = [start.step(Pause("n2")), start.take(Pause("n2")).step(Resume("n2"))]
    for node in killed.split():
        steps.append(steps[-1].world.step(Crash(node)))
    splits = [(1, tuple(tuple(side.split()) for side in sides.split("|")))] if sides else []
    deck = Deck(start, steps, StoryNarration(splits=splits))
    assert deck.scene(deck.last).stuck.startswith(said)
    assert bool(deck.scene(deck.last).stuck) == bool(said)


def test_no_quorum_is_denied_to_a_leader_that_may_have_another_configuration() -> None:
    merged = merge(recorded("long_pause"))
    steps = [*merged.trace]
    for node in ("n1", "n3"):
        steps.append(steps[-1].world.step(Crash(node)))
    deck = Deck(World.of(merged.cast), steps)
    assert deck.world(deck.last).processes["n2"].state is State.LEADING
    assert deck.stuck(deck.last) == ""


@pytest.mark.parametrize(("end", "told"), [("down", "n2 shuts down."), ("killed", "n2 crashes")])
def test_a_clean_stop_is_no_crash(end: str, told: str, tmp_path: Path) -> None:
    recordings = recorded("faults")
    recordings["n2"][-1] = recordings["n2"][-1]._replace(kind=end)
    recordings["n2"].append(recordings["n2"][0]._replace(at=recordings["n2"][-1].at + 1))
    merged = merge(recordings)
    deck = deck_of(merged)
    assert any(deck.sentence(at).startswith(told) for at in range(deck.last + 1))
    trace = tmp_path / "run.trace"
    trace.write_text(merged.trace.text(header_for(merged.cast)), encoding="utf-8")
    assert [step.choice for step in replay(*load_trace(trace)).trace] == [step.choice for step in merged.trace]


def test_a_server_starts_without_the_records_that_had_not_reached_its_disk() -> None:
    recordings = recorded("faults")
    first = recordings["n2"][0]
    epoch, last = remembered(merge(recordings).trace[-1].world)["n2"].history.last_logged
    again = (*first.facts[:3], epoch, epoch, f"{epoch}.1-{last - 1}", 2)
    recordings["n2"].append(Entry(recordings["n2"][-1].at + 1, "n2", "up", again))
    merged = merge(recordings)
    assert "n2 starts again, and its last records had not reached the disk" in said_in(merged)
    assert merged.trace[-1].world.processes["n2"].history.last_logged == (epoch, last - 1)


@pytest.fixture
def running(tmp_path: Path) -> Path:
    """The folder of an ensemble whose servers have not ended."""
    for path in RECORDED:
        (tmp_path / path.stem).mkdir()
        (tmp_path / path.stem / "heard.jsonl").write_text("".join(path.read_text().splitlines(keepends=True)[:-1]))
    return tmp_path


def test_a_run_stays_live_without_servers_if_the_viewer_can_restart_them(running: Path) -> None:
    for path in RECORDED:
        (running / path.stem / "heard.jsonl").write_text(path.read_text())
    followed = Following(running)
    while followed.news() or followed.lags():
        pass
    assert not followed.goes_on()
    followed.awaits_restarts = True
    assert followed.goes_on()


def test_a_run_is_no_longer_called_live_when_a_recording_is_full(running: Path, monkeypatch) -> None:
    monkeypatch.setattr(recording, "MOST_BYTES", 1000)
    followed = Following(running)
    followed.awaits_restarts = True
    assert followed.goes_on()
    assert followed.news()
    assert not followed.goes_on()
    assert not followed.news()
    assert followed.warnings == [
        "A server's recording is full, so the board shows no more rounds. The servers keep running."
    ]


def test_a_trace_that_is_too_long_counts_all_that_it_leaves_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(merging, "MOST_STEPS", 20)
    monkeypatch.setattr(recording, "MOST_MERGED", 1500)
    recordings, unread = read_recordings(RECORDED, 1500), recording.count_unread(RECORDED)
    assert sum(map(len, recordings.values())) + unread == sum(len(path.read_text().splitlines()) for path in RECORDED)
    merged = merge(recordings, unread=unread)
    assert "keeps no more steps" in said_in(merged)[-2]
    assert merged.left_out > unread > 0


def test_a_trace_for_a_file_keeps_no_worlds_and_has_the_same_text() -> None:
    """Each world has a copy of a log, so all of them together grow with the square of the writes."""
    whole, lean = (merge(read_recordings(RECORDED), with_worlds=keeps) for keeps in (True, False))
    assert {step.world for step in lean.trace} == {None}
    header = header_for(whole.cast)
    assert lean.trace.text(header, lean.captions) == whole.trace.text(header, whole.captions)


def test_many_steps_come_in_small_parts_and_are_live_only_after_the_last(running: Path, monkeypatch) -> None:
    whole = Following(running).news()
    monkeypatch.setattr(following, "STEPS_AT_ONCE", 20)
    monkeypatch.setattr(following, "READ_AT_ONCE", 300)
    feed = Feed(Following(running))
    session = Window(feed, "Busy")
    feed.fetch()
    session.grow()
    assert len(session.steps) < 30 < len(whole)
    while feed.followed.lags():
        assert session.sign.endswith("s behind")
        feed.fetch()
        session.grow()
    feed.followed.complete_until = float("inf")  # however long this test has been kept waiting
    assert session.sign == "● live"
    assert [step.choice for step in session.steps] == [step.choice for step in whole]


def test_a_recording_of_a_newer_format_is_refused() -> None:
    with pytest.raises(BadInput, match="this recording has format 4, which comes from a newer consensus-lab"):
        read_line('[1,"up","n1",["n1"],[],0,0,"",4,"more"]', "a.jsonl, line 1")


@pytest.mark.long
def test_any_mix_of_recorded_events_gives_a_trace_that_can_be_shown_and_replayed(first_seed, amount, tmp_path) -> None:
    for seed in range(first_seed, first_seed + amount(4, soak=300)):
        chance, recordings = Random(seed), recorded("long_pause" if seed % 2 else "faults")
        everything = [entry for entries in recordings.values() for entry in entries]
        for entries in recordings.values():
            for at in chance.sample(range(1, len(entries)), chance.randrange(6)):
                entries[at] = chance.choice(everything)._replace(at=entries[at].at, node=entries[at].node)
        merged, trace = merge(recordings), tmp_path / "run.trace"
        deck = deck_of(merged)
        assert all(deck.sentence(at) for at in range(deck.last + 1)), seed
        trace.write_text(merged.trace.text(header_for(merged.cast), merged.captions), encoding="utf-8")
        replayed = replay(*load_trace(trace))
        assert (replayed.diverged, replayed.change) == (None, None), seed


@pytest.mark.long
@on_screen
async def test_the_screen_does_not_say_that_the_simulators_rule_ran_on_the_real_server() -> None:
    merged = merge(read_recordings(RECORDED))
    until = next(at for at, step in enumerate(merged.trace, 1) if step.rule == "follow_proposal")
    session = LiveSession(World.of(merged.cast), iter([merged.trace[:until]]).__next__, {}, "Recorded")
    async with watching(session, "steps") as (app, pilot):
        await pilot.resize_terminal(170, 50)
        await settled(app, pilot)
        assert "(simulated with rule follow_proposal)" in screen_text(app)
        shown = Rule().compose_lines(app.stepping.model, Colours(app.current_theme), 80)
        assert shown[0][0].plain == " In the simulator: Follower.follow_proposal"
