"""The diagrams of ZooKeeper's insides agree with their runs, and are whole in a terminal and on the site."""

from dataclasses import replace

import pytest
from click.testing import CliRunner

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg import NARROW, WIDE, svg
from consensus_lab.board.terminal import draw, draw_picture
from consensus_lab.language.catalogue import speaking
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.sources import BuildFailed
from consensus_lab.site.widgets.figures import positions_of
from consensus_lab.tui.request.app import FigureApp
from consensus_lab.tui.request.figure import Figure, Setting
from consensus_lab.zookeeper.commands import INSIDE_FIGURES, command
from consensus_lab.zookeeper.teaching.observed.reading import ZooKeeperWorld
from consensus_lab.zookeeper.teaching.requests.chains import fits_three_chains, three_chains
from consensus_lab.zookeeper.teaching.requests.journeys import example
from consensus_lab.zookeeper.teaching.widgets import disk
from consensus_lab.zookeeper.teaching.widgets.ensemble import WRITE_STEPS, ensemble_chain, member_start
from tests.board.svg.reading import Reading, faults_of
from tests.board.what_if.test_branches import branch
from tests.board.whole_picture import flaws
from tests.tui.screens import on_screen, screen_text


def deck(story):
    return deck_of(load_scenario(f"zookeeper/{story}").perform())


def figure_of(name):
    controls, slides = positions_of(INSIDE_FIGURES[name])
    return Figure([Setting(each.label, list(each.values.values()), each.start) for each in controls], slides)


def texts_in(station):
    return [occupant.chip.text for occupant in station.occupants]


def lit_pipes(diagram):
    return [(pipe.source, pipe.target) for pipe in diagram.pipes if pipe.is_lit]


def assert_is_whole(slide, on_terminal):
    pictures = [on_terminal]
    for size in (WIDE, NARROW):
        assert faults_of(slide, size) == []
        pictures.append("".join(Reading(svg(slide, size)).words))
    for station in slide.scene.board.body.stations.values():
        for words in (station.title, station.purpose, *texts_in(station)):
            for picture in pictures:
                assert "".join(words.split()) in "".join(picture.split())


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("name", INSIDE_FIGURES)
def test_every_position_of_a_figure_is_whole(name, language):
    with speaking(language):
        figure = figure_of(name)
        for position, slide in figure.slides.items():
            figure.position = list(position)
            sheet = figure.sheet(80, 24, "keys")
            assert len(sheet.lines) == 24
            assert not draw_picture(slide, 80, 19).overflow
            assert_is_whole(slide, sheet.plain())


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("story", ["buckets", "client-queues", "processors", "log-and-snapshot"])
def test_every_round_of_a_story_is_whole(story, language):
    with speaking(language):
        rounds = deck(story)
        for at in range(rounds.last + 1):
            slide = rounds.slide(at)
            assert flaws(slide) == flaws(rounds.slide(at, True)) == []
            assert_is_whole(slide, draw(slide, 80, 24, keys="q").plain())


def test_the_lit_messages_between_the_chains_are_those_that_the_step_delivers():
    ack_count = 0
    for step, lines in enumerate(WRITE_STEPS, 1):
        diagram = ensemble_chain.show(step=step).picture.body
        delivered = [line.split()[-1] for line in lines if line.startswith("deliver")]
        assert [pipe.label for pipe in diagram.pipes if pipe.is_lit and pipe.label] == delivered
        ack_count += delivered.count("ACK")
        assert step == 1 or f"ACKs: {ack_count}, needs 2" in texts_in(diagram.stations["leader Commit"])[0]


def test_the_three_chains_follow_the_recording():
    life = example().life
    for at, step in enumerate(life.steps):
        stations = three_chains(life, at).stations
        assert [key.split()[0] for key in stations if stations[key].is_lit] == [str(step.server)]
        durable = {each.server for each in life.steps[: at + 1] if each.kind == "fsync"}
        assert {server for server in life.servers if texts_in(stations[f"{server} Sync"]) == ["on disk"]} == durable
    acks = [lit_pipes(three_chains(life, number - 1)) for number in (13, 15, 26)]
    assert acks == [[("3 Sync", "3 Commit")], [("2 SendAck", "3 Commit")], [("1 SendAck", "3 Commit")]]


def test_only_an_ordinary_write_is_drawn_in_the_three_chains():
    life = example().life
    assert fits_three_chains(life)
    for change in ({"way": "log"}, {"servers": (1, 2, 3, 4)}, {"steps": life.steps[:13]}, {"steps": life.steps[1:]}):
        assert not fits_three_chains(replace(life, **change))


@pytest.mark.parametrize(
    ("story", "at", "reason"),
    [
        ("buckets", 1, "until 14 s"),
        ("buckets", 7, "end together"),
        ("client-queues", 4, "answered setData /a"),
        ("client-queues", 7, "create /c has to wait"),
        ("processors", 2, "c1 is already creating /a"),
        ("processors", 4, "c1 must see its own write"),
        ("log-and-snapshot", 7, "rebuild"),
    ],
)
def test_a_diagram_gives_the_reason_for_its_change(story, at, reason):
    assert reason in deck(story).scene(at).bubble.text


def test_a_session_stays_ahead_of_the_present_until_the_server_ends_it():
    rounds = deck("buckets")
    for at in range(rounds.last + 1):
        world = ZooKeeperWorld(rounds.world(at))
        diagram = rounds.scene(at).board.body
        is_open = {}
        for bucket in diagram.stations.values():
            assert int(bucket.title) - world.now == pytest.approx(2 * (bucket.column - diagram.timeline.now), abs=0.1)
            for occupant in bucket.occupants:
                is_open[occupant.chip.text] = occupant.chip.look != "gone"
                assert is_open[occupant.chip.text] == (bucket.column > diagram.timeline.now)
        assert is_open == dict(world.server.sessions)


def test_the_clock_shows_why_a_ping_just_after_a_tick_skips_a_bucket():
    diagram = deck("buckets").scene(6).board.body
    assert "now: 12.03 s" in diagram.timeline
    assert [bucket.title for bucket in diagram.stations.values() if "c3" in texts_in(bucket)] == ["24"]


def test_sessions_stay_in_their_buckets_while_the_server_is_paused():
    rounds = branch("zookeeper/buckets", 0, "pause zk", rounds=6)
    diagram = rounds.scene(rounds.last).board.body
    (bucket,) = [station for station in diagram.stations.values() if station.occupants]
    assert (bucket.title, texts_in(bucket)) == ("12", ["c1", "c2", "c3"])
    assert diagram.timeline.now > bucket.column


def test_a_call_keeps_its_key_on_its_way_through_the_real_queues():
    rounds = deck("client-queues")
    places = []
    for at in range(rounds.last + 1):
        (client,) = ZooKeeperWorld(rounds.world(at)).clients
        stations = rounds.scene(at).board.body.stations
        for name, queue in (("outgoing", client.view.outgoing), ("pending", client.view.pending)):
            assert [text.split()[1] for text in texts_in(stations[name])] == [call.split()[1] for call in queue]
        for name, station in stations.items():
            places += [name for occupant in station.occupants if occupant.key == "call of c1 3"]
    assert places == ["outgoing", "pending", "finished"]


def test_a_client_is_served_only_after_the_last_step_of_a_startup():
    def answers(widget, steps, **chosen):
        return [texts_in(widget.show(step=step, **chosen).picture.body.stations["client"])[0] for step in range(steps)]

    assert answers(disk.lone_start, 7, folder="used") == [*["cannot connect"] * 3, *["is turned away"] * 3, "is served"]
    assert answers(disk.lone_start, 7, folder="no snapshots") == ["cannot connect"] * 7
    assert answers(member_start, 5, others=1) == [*["is turned away"] * 4, "is served"]
    assert answers(member_start, 5, others=0) == ["is turned away"] * 5


def test_the_startup_cannot_be_drawn_in_an_order_that_the_server_does_not_follow(monkeypatch):
    monkeypatch.setattr(disk, "STEPS", disk.STEPS[::-1])
    with pytest.raises(BuildFailed, match="another order"):
        disk.startup_states.__wrapped__("empty")


def test_without_a_terminal_the_command_prints_every_step():
    result = CliRunner().invoke(command, ["inside", "chains"])
    assert (result.exit_code, result.output.count("SendAck")) == (0, len(WRITE_STEPS))


@on_screen
async def test_keys_step_through_a_figure_and_change_its_settings():
    app = FigureApp(figure_of("ring"))
    async with app.run_test(size=(80, 24)) as pilot:
        for keys, expected in ((["right"], "✗ attempt 1"), (["right"], "✓ attempt 2"), (["2", "end"], "paused first")):
            await pilot.press(*keys)
            await pilot.pause()
            assert expected in screen_text(app)
        await pilot.press("escape")
    assert app.return_code == 0


def test_a_figure_ends_where_its_run_does():
    assert len(list(figure_of("ring").pages())) == 3
    startup = figure_of("startup")
    startup.move(6)
    assert "7/7" in startup.sheet(80, 23).plain()
    startup.switch(1)
    startup.switch(1)  # The folder has lost its snapshots.
    assert "3/3" in startup.sheet(80, 23).plain()
