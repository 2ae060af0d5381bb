"""The free board on the screen: what-if menus, typed lines, running by itself, saving, and keys of other layouts."""

from pathlib import Path

import pytest
from click.testing import CliRunner
from textual import events
from textual.widgets import Static

from consensus_lab.cli import play, run
from consensus_lab.plugins.catalogue import make_cast, protocols, scenario_files, settings_of
from consensus_lab.plugins.chapters import chapters, key_stories, topics
from consensus_lab.plugins.descriptor import descriptors
from consensus_lab.scenarios.free.boards import free_board
from consensus_lab.scenarios.free.experiments import typed
from consensus_lab.sim import Crash
from consensus_lab.site.reference import cast_list
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.board.start import StartPage
from consensus_lab.tui.board.what_if import MENUS, settings
from consensus_lab.tui.comparison import TwoBoards, partners
from consensus_lab.tui.opening import free_session, load_again, open_session
from consensus_lab.tui.saving import save_as_text
from consensus_lab.tui.screens.catalogue import Catalogue
from tests.tui.board.test_board_screen import SMALL, burst
from tests.tui.screens import on_screen, running, scenario, screen_text

ROOT = Path(__file__).parents[3]


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def sentences(model):
    return [model.deck.sentence(at) for at, one in enumerate(model.deck.rounds) if one.opener != "idle"]


@pytest.mark.long
@on_screen
async def test_a_typed_value_is_chosen_and_q_saves_it_after_a_new_start():
    async with running(open_session("paxos"), SMALL, view="board") as (app, pilot):
        await burst(app, pilot, "s", "1", *"quiX", "backspace")
        app.post_message(events.Paste("che\n"))
        await burst(app, pilot, "enter", "end")
        assert "learned quiche" in " ".join(screen_text(app).split())
        await burst(app, pilot, "n", "5", "q")
        assert "a5" in app.rounds.world.machines
        assert "Unsaved branches: 1" in screen_text(app)
        await burst(app, pilot, "escape", "b", "down", "enter")
        assert "learned quiche" in " ".join(screen_text(app).split())
        await burst(app, pilot, "q", "s")
        assert app.return_code == 0
    assert str(open_session("paxos-1.txt").steps[0].choice) == "submit p1 Propose(quiche)"


@pytest.mark.long
@on_screen
async def test_escape_takes_back_the_latest_fault_and_the_arrows_only_replay():
    async with running(open_session("two-phase-commit"), SMALL, view="board") as (app, pilot):
        await burst(app, pilot, "right", "right", "c", "3", "left", "right")
        assert not app.rounds.world.machines["coordinator"].up
        await burst(app, pilot, "right", "escape")
        assert "Taken back: " in screen_text(app)
        assert app.rounds.at == 2
        await burst(app, pilot, "end")
        assert len(app.rounds.world.decisions) == 3
        assert app.rounds.world.machines["coordinator"].up


def test_faults_are_taken_back_one_by_one_and_no_run_is_lost():
    model = BoardModel(open_session("paxos"))
    for node in ("a1", "a2"):
        model.forward()
        model.take(Crash(node))
    with_both = model.session.branch
    steps = list(with_both.steps)
    model.back()  # The fault is then still to come.
    for down in (["a1"], [], []):
        model.take_back_fault()
        end = model.deck.world(model.deck.last)
        assert [node for node, machine in end.machines.items() if not machine.up] == down
    assert model.session.notice == "This run has no fault to take back."
    assert with_both in model.session.unsaved_branches
    assert with_both.steps == steps


@pytest.mark.long
@on_screen
async def test_a_typed_request_goes_to_the_leader_if_no_other_server_would_take_it():
    async with running(open_session("raft/normal"), SMALL, view="board") as (app, pilot):
        await burst(app, pilot, "t", "2", "end", "colon", *"write")
        app.post_message(events.Paste(" x"))
        await burst(app, pilot, "enter")
        assert "s2 appends x" in screen_text(app)


@pytest.mark.long
@on_screen
async def test_a_late_vote_of_no_offers_to_go_back_and_the_story_stays():
    async with running(scenario(), SMALL, view="board") as (app, pilot):
        await burst(app, pilot, "end", "w", "2")
        assert "p2 has already voted." in screen_text(app)
        await burst(app, pilot, "1", "end")
        assert "abort" in screen_text(app)
        await burst(app, pilot, "ctrl+s", "escape", "end")
        assert "abort" not in screen_text(app)
        await burst(app, pilot, "q")
        assert app.return_code == 0, "nothing is unsaved"


@pytest.mark.long
@on_screen
async def test_it_runs_by_itself_waits_for_a_menu_and_stops_at_a_step_back(monkeypatch):
    async with running(open_session("zookeeper:lock"), SMALL, view="board") as (app, pilot):
        beats = []
        monkeypatch.setattr(app.board, "set_interval", lambda seconds, tick: beats.append((seconds, tick)))
        for keys, at in ((["a", "plus"], 2), (["w"], 2), (["2"], 4), (["left"], 3)):
            await burst(app, pilot, *keys)
            beats[-1][1]()
            assert (app.rounds.at, beats[-1][0]) == (at, 1)
        await burst(app, pilot, "e")
        assert "c4" in screen_text(app)


@pytest.mark.long
@on_screen
async def test_keys_work_with_caps_lock_and_another_layout_is_named(monkeypatch):
    async with running(scenario(), SMALL, view="board") as (app, pilot):
        warnings = []
        monkeypatch.setattr(app, "notify", lambda text, **_: warnings.append(text))
        await burst(app, pilot, "C", "1", "P", "2", "\N{CYRILLIC SMALL LETTER ES}", "中", "？", "end")
        machines = app.rounds.world.machines
        assert (machines["p1"].up, machines["p2"].paused) == (False, True)
        assert ["Caps Lock" in warnings[0], "layout" in warnings[1], "input method" in warnings[2]] == [True] * 3
        _, meanings = app.screen.query_one(Static).content.columns
        assert any("rejected" in meaning for meaning in meanings.cells)


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "text", "node", "victim"),
    [
        ("paxos/one-proposer", "pizza", "p2", "a1"),
        ("zab/normal", "add 5", "n1", "n3"),
        ("zookeeper", "ls /", "c1", "c2"),
    ],
)
def test_a_saved_branch_and_a_reloaded_one_are_the_same_run(name, text, node, victim):
    model = BoardModel(open_session(name))
    session = model.session
    session.polls.clear()
    model.go(3)
    model.try_out(typed(text, node, session.start, model.history(model.at)))
    model.take(Crash(victim))
    for _ in range(8):
        model.forward()
    assert sentences(BoardModel(open_session(str(save_as_text(session))))) == sentences(model)
    assert [step.outcome for step in load_again(session).steps] == [step.outcome for step in session.steps]


@pytest.mark.long
@pytest.mark.parametrize("file", sorted((ROOT / "tests/cli/shapes").glob("[a-z]*.py")), ids=lambda file: file.stem)
def test_a_users_protocol_has_a_free_board(file):
    model = BoardModel(free_session(play.chosen_board(str(file), None, "", None)))
    for _ in range(3):
        model.forward()
    for menu in (*MENUS.values(), settings):
        assert "Free board" in page(model, menu(model), *SMALL).plain()
    assert len(open_session(str(save_as_text(model.session))).steps) == len(model.session.steps)
    assert model.at or model.session.notice.startswith("Nothing more can happen")


def test_a_script_is_told_of_default_requests_and_its_line_turns_them_off():
    def output(cast):
        Path("my.txt").write_text(f"title: t\nprotocol: paxos\n{cast}\nsubmit p1 Propose(red)\nrun 9", encoding="utf-8")
        return CliRunner().invoke(run.command, ["my.txt"]).output

    line = "cast: acceptors=5, requests=none"
    assert f"'submit p2 Propose(blue)'. To turn them off, add this line to the header: {line}" in output(
        "cast: acceptors=5"
    )
    assert line in open_session("my.txt").notice
    assert "blue" not in output(line)


@pytest.mark.long
@pytest.mark.parametrize(
    ("words", "first"),
    [
        ("2PC", "two-phase-commit/commits"),
        ("3pc block", "three-phase-commit/coordinator-crashes-undecided"),
        ("block", "two-phase-commit/coordinator-crashes-undecided"),
        ("livelock", "paxos/duel"),
        ("dueling", "paxos/duel"),
        ("split brain", "three-phase-commit/partition-splits"),
        ("脑裂", "three-phase-commit/partition-splits"),
        ("fast leader", "election/three-servers-start"),
        ("DIFF", "zab/four-ways"),
        ("free zab", "zab"),
    ],
)
def test_a_teachers_words_find_the_story(words, first):
    assert next(name for _, name in Catalogue("").matches(words) if name) == first


def test_the_tables_name_real_stories_and_each_chapter_has_a_few_marks():
    paired = {each.story(name) for each in descriptors() for pair in each.pairs for name in pair}
    named = {*key_stories(), *paired, *(name for _, names in topics() for name in names)}
    assert named - {*scenario_files(), *protocols()} == set(), "a protocol.toml names these, but they do not exist"
    for title, names in chapters().items():
        marked = len({*names} & key_stories())
        assert min(3, len(names)) <= marked <= 4, f"'{title}' needs 3 or 4 key_stories, or all if it has fewer"


@pytest.mark.long
def test_end_goes_on_to_the_last_event_of_a_free_board():
    model = BoardModel(free_session(play.chosen_board("zab", 5, "", None)))
    model.end()
    assert model.world.processes["n5"].leads
    assert model.deck.rounds[model.at].opener != "idle"
    model.forward()
    assert model.deck.rounds[model.at].opener == "idle"


def test_a_line_without_nodes_bears_an_arrow_key_that_was_on_its_way():
    line = MENUS["line"](BoardModel(open_session("two-phase-commit")))
    line.move(1)
    assert (line.entries, line.pointed) == ([], 0)


def test_digits_choose_a_story_by_its_number():
    contents = StartPage("paxos/duel")
    for digit, number in zip("127", (1, 12, 7), strict=True):
        contents.action_digit(digit)
        assert contents.chosen == chapters()["Paxos"][number - 1]


@pytest.mark.long
def test_the_key_line_keeps_the_faults_and_side_by_side_names_its_fault():
    for name in ("zab", "zookeeper"):
        assert "P split  s submit  w what if" in page(BoardModel(open_session(name)), None, *SMALL).plain()
    session = scenario("coordinator-crashes-undecided")
    same, _, crash, *_ = (partner for _, partner in partners(session))
    assert same().right.name == "three-phase-commit/coordinator-crashes-undecided"
    assert "The leader crashes when" in TwoBoards(crash()).sheet(*SMALL).plain()


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_the_manual_lists_the_parameters_of_every_cast(folder):
    lines = (ROOT / "site" / folder / "scenario-files.md").read_text(encoding="utf-8").splitlines()
    rows = {name: line for name in protocols() for line in lines if line.startswith(f"| `{name}` |")}
    assert len(rows) >= 12
    generated = {entry.partition("\n")[0].strip("*"): entry for entry in cast_list().split("\n\n")}
    for name in protocols():  # the reference is made from the casts, so a new protocol needs no row
        row = rows.get(name, generated[name])
        assert [word for word in settings_of(make_cast(name, ())) if f"`{word}" not in row] == []


def test_the_menu_names_variants_by_their_titles_and_a_board_names_its_variant_once():
    model = BoardModel(open_session("three-phase-commit"))
    assert "Three-phase commit with termination" in page(model, None, *SMALL).plain()
    assert [entry.text for entry in settings(model).entries[:3]] == [
        "Three-phase commit without termination",
        "Three-phase commit as many courses teach it, with a late lock",
        "Three-phase commit with quorums",
    ]
    course = BoardModel(open_session("three-phase-commit:course"))
    assert page(course, None, *SMALL).plain().count("as many courses teach it") == 1


def test_no_acknowledgment_crosses_the_synchronization_of_five_servers():
    model = BoardModel(free_session(free_board("zab", nodes=5)))
    for _ in range(7):
        model.forward()
    assert [arrow.technical_name for arrow in model.slide.scene.arrows] == ["DIFF"] * 4
