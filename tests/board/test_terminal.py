"""The renderer for terminals, on boards that no story has."""

import re
from dataclasses import replace
from itertools import combinations, permutations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from consensus_lab.board.changes import with_changes
from consensus_lab.board.deck import deck_of
from consensus_lab.board.legend import marks
from consensus_lab.board.slide import Arrow, Bubble, Card, Frame, Scene, SideVerdict, Slide
from consensus_lab.board.terminal import draw
from consensus_lab.board.terminal.arrows import TIPS
from consensus_lab.board.terminal.canvas import Canvas, Span
from consensus_lab.board.text import width_of, wrapped
from consensus_lab.presentation.picture import (
    Board,
    Brace,
    Bytes,
    Chip,
    Column,
    Field,
    Grid,
    Group,
    Item,
    Limit,
    Phases,
    Standing,
    Tally,
    Tree,
    Watch,
)
from consensus_lab.scenarios.scenario import load_scenario
from tests.board.followed_lines import read_arrows
from tests.board.whole_picture import covered_lines

NODES = ("n1", "n2", "n3")
CARDS = tuple(Card(node, "server", Chip()) for node in NODES)
LEADER = Card("n1", "server", Chip("leader"), standing=Standing("leader"))
SPLIT = {
    "sides": (("n1", "n3"), ("n2",)),
    "cuts": frozenset({("n1", "n2"), ("n2", "n1"), ("n3", "n2"), ("n2", "n3")}),
    "verdicts": (SideVerdict("2 of 3: a majority", True), SideVerdict("1 of 3: no majority", False)),
}


def slide_of(scene):
    return Slide("Title", scene, Frame((scene,)), "A sentence.", "The narration.", 0, 0, ["start"])


def drawn(body, width=80, height=24, arrows=(), cards=CARDS, **others):
    return draw(slide_of(Scene(Board({}, body), cards, arrows, **others)), width, height)


def message(sender, to, fate="arrived", token="?"):
    return Arrow(sender, to, "Ping 1", "Ping", fate, token=Chip(token))


def box_of(drawing, node):
    return next(spot for spot in drawing.spots if spot.what == node)


def row_with(drawing, text):
    return next(y for y, line in enumerate(drawing.plain().splitlines()) if text in line)


def row_of(*texts):
    cells = {("n1", key): Chip(text, look="hollow") for key, text in enumerate(texts)}
    return Grid(NODES, dict.fromkeys(range(len(texts)), Column()), cells)


def test_a_value_that_is_wider_than_the_window_becomes_a_footnote():
    words = [f"word{number}" for number in range(30)]
    drawing = drawn(row_of(" ".join(words)))
    assert not drawing.overflow
    assert re.findall(r"word\d+", drawing.plain()) == words


def test_columns_that_are_out_of_sight_are_counted():
    text = drawn(row_of(*(f"value{number}" for number in range(20)))).plain()
    assert "value19" in text
    assert f"‹ {20 - text.count('value')} more" in text


@pytest.mark.long
def test_with_details_the_log_stays_in_sight_and_the_columns_that_give_way_are_named():
    slide = deck_of(load_scenario("raft/normal").perform()).slide(4, details=True)
    text = draw(slide, 80, 24).plain()
    assert re.search(r"\(no room for next, timer\) +log index +1 +match\n", text)
    assert text.count("▐no-op") == 5


def test_the_key_explains_no_box_that_has_scrolled_away():
    def picture(writes):
        cells = {("log", key): Chip(f"1.{key}", look="hollow" if key else "solid") for key in range(writes)}
        grid = Grid(("log",), dict.fromkeys(range(writes), Column(Chip())), cells)
        scene = Scene(Board({}, grid, legend=(Chip("committed", look="solid"),)), ())
        return draw(Slide("", scene, Frame((scene,)), "", "", 0, 0, ()), 80, 24).plain()

    assert "filled box: committed" in picture(writes=2)
    assert "filled box" not in picture(writes=30)


def test_a_brace_and_the_count_of_hidden_columns_need_no_line_below_the_picture():
    grid = row_of(*(f"value{number}" for number in range(20)))
    grid = grid._replace(columns=dict.fromkeys(grid.columns, Column(Chip("head"))), brace=Brace(18, 19, "window"))
    assert [len(drawn(grid, height=height).lines) for height in range(12, 25)] == [*range(12, 25)]


def test_control_characters_are_written_out():
    assert "a\\x1b[2Jb" in drawn(row_of("a\x1b[2Jb")).plain()


def test_looks_differ_without_colour():
    pictures = {
        drawn(row_of()._replace(columns={0: Column()}, cells={("n1", 0): Chip("x", look=look)})).plain()
        for look in ("plain", "dashed", "hollow", "solid", "gone")
    }
    assert len(pictures) == 5


def test_fates_differ_without_colour():
    fates = ("arrived", "refused", "lost", "flying")
    assert len({drawn(row_of("x"), arrows=(Arrow("n1", "n2", "Ping 1", "Ping", fate),)).plain() for fate in fates}) == 4


@pytest.mark.parametrize("fate", ["arrived", "refused", "lost", "flying", "held"])
def test_an_arrow_ends_in_the_mark_that_the_help_explains(fate):
    mark = marks()[fate]
    text = drawn(row_of("x"), arrows=(message("n1", "n2", fate),)).plain()
    gap = "    " if mark.sign.endswith("▷") else ""  # A message in flight has not reached its receiver.
    assert f"{mark.sign}{gap}│ n2" in text
    assert set(text) & set("▶▷✗⊘✂") == {mark.sign[-1]}


@pytest.mark.soak(in_ci=["24-2"], covering="two leaders, whose lines cross")
@pytest.mark.parametrize("leaders", [0, 1, 2])
@pytest.mark.parametrize("height", [24, 12])
def test_the_lines_show_exactly_the_messages_that_were_sent(height, leaders):
    cards = [LEADER._replace(name=node) for node in NODES[:leaders]] + list(CARDS[leaders:])
    for count in range(1, 6):
        for pairs in combinations(permutations(NODES, 2), count):
            arrows = tuple(message(sender, to) for sender, to in pairs)
            drawing = drawn(row_of("x"), height=height, arrows=arrows, cards=tuple(cards))
            left_out = re.search(r"messages not drawn: (\d)", drawing.plain())
            shown = read_arrows(drawing)
            assert shown <= set(pairs), drawing.plain()
            assert len(shown) + (int(left_out[1]) if left_out else 0) == count, drawing.plain()
            assert not drawing.overflow
            if left_out:
                drawing = drawn(row_of("x"), height=height + 2, arrows=arrows, cards=tuple(cards), details=True)
                assert read_arrows(drawing) == set(pairs), drawing.plain()


def test_a_faint_message_has_a_thin_grey_line_and_may_share_the_trunk_of_a_bright_one():
    drawing = drawn(row_of("x"), arrows=(message("n2", "n1"), message("n3", "n1")._replace(is_faint=True)))
    assert re.search(r"┣━+\(\?\)━+│ n2", drawing.plain())
    (line,) = [span for span in drawing.lines[row_with(drawing, "n3")] if "(?)" in span.text]
    assert re.fullmatch(r"╰─+\(\?\)─+", line.text)
    assert line == Span(line.text, "grey")


def test_a_faint_message_without_a_clean_way_is_left_out():
    bright, faint = message("n1", "n2"), message("n2", "n1")._replace(is_faint=True)
    with_faint = drawn(row_of("x"), height=11, arrows=(bright, faint))
    assert with_faint.lines == drawn(row_of("x"), height=11, arrows=(bright,)).lines


def test_a_message_without_a_token_is_a_bare_line():
    assert re.search("┗━+▶│ n2", drawn(row_of("x"), arrows=(message("n1", "n2", token=""),)).plain())


def test_a_column_that_the_sentence_names_stays_in_sight_with_a_distant_one_that_has_changed():
    grid = row_of(*(f"1.{number}" for number in range(30)))
    grid.cells["n1", 29] = Chip("1.29", look="hollow", new=True)
    scene = Scene(Board({}, grid), CARDS)
    slide = slide_of(scene)._replace(frame=Frame((scene,), (("n1 has 1.2.", ""),)))
    assert re.search(r"1\.2\b.*….*1\.29", draw(slide, 80, 24).plain())


def test_a_run_without_an_end_keeps_its_seats_until_they_are_too_narrow():
    story = Frame(())

    def seat_with(token):
        scene = Scene(Board({}, row_of("x")), CARDS, (message("n1", "n2", token=token),))
        drawing = draw(slide_of(scene)._replace(frame=Frame((scene,), story=story)), 80, 24)
        assert f"({token})" in drawing.plain()
        return box_of(drawing, "n1")

    assert seat_with("?") == seat_with("stored it") != seat_with("a very long question") == seat_with("?")


def test_everyone_to_everyone_is_one_bar_unless_a_message_is_lost():
    arrows = [message(sender, to, token=f"vote {sender}") for sender, to in permutations(NODES, 2)]
    text = drawn(row_of("x"), arrows=tuple(arrows)).plain()
    assert "6 messages" in text
    assert len(re.findall(r"█◀━+\(vote (n\d)\)━*▶│ \1", text)) == 3
    arrows[0] = arrows[0]._replace(fate="lost")
    text = drawn(row_of("x"), arrows=tuple(arrows)).plain()
    assert "█" not in text
    assert "✗" in text


@pytest.mark.parametrize("is_faint", [False, True])
@pytest.mark.parametrize(
    ("fate", "other_fate"),
    [
        *[("lost", other) for other in ("arrived", "refused", "flying", "held")],
        *[("held", other) for other in ("arrived", "refused", "flying")],
        ("refused", "arrived"),
    ],
)
def test_an_answer_that_fails_is_marked_on_its_own_branch_and_not_at_the_common_tip(fate, other_fate, is_faint):
    arrows = (message("n2", "n1", other_fate)._replace(is_faint=is_faint), message("n3", "n1", fate))
    rows = drawn(row_of("x"), arrows=arrows, cards=(LEADER, *CARDS[1:])).plain().splitlines()
    sign = TIPS[fate][0]
    (marked,) = [row for row in rows if re.search(rf"[━╌─)]{sign}|{sign}[━╌─(]", row)]
    assert "n3" in marked


def test_the_canvas_refuses_to_cover_anything():
    canvas = Canvas(10)
    assert canvas.write(2, 0, Span("a 中"))
    assert [canvas.write(x, 0, Span("b")) for x in (1, 2, 3, 5, 6)] == [True, False, False, False, True]
    assert "".join(span.text for span in canvas.lines()[0]) == " ba 中b   "
    assert canvas.overflow


def test_a_leader_keeps_its_seat_and_has_its_tally():
    tally = Tally("1 vote in, needs 2", NODES, ("n1",), needed=2, reached=False)
    drawing = drawn(row_of("x"), cards=(LEADER._replace(standing=Standing("leader", tally=tally)), *CARDS[1:]))
    assert box_of(drawing, "n1").x == box_of(drawing, "n2").x == box_of(drawing, "n3").x
    assert "▐★ n1▌ LEADER" in drawing.plain()
    assert f"▝▀▀▀▀▘ {tally.text} ✓n1 ○" in drawing.plain()


@pytest.mark.parametrize("height", [24, 14])
def test_a_partition_puts_each_side_with_its_verdict_on_one_side_of_the_tear(height):
    drawing = drawn(row_of("x"), height=height, arrows=(message("n1", "n2", "lost"),), **SPLIT)
    tear = row_with(drawing, "SPLIT")
    assert box_of(drawing, "n1").y < box_of(drawing, "n3").y < tear < box_of(drawing, "n2").y
    assert re.search("✗ (1|message to n2) lost", drawing.plain().splitlines()[tear])
    text = drawing.plain()
    assert row_with(drawing, "a majority") < tear or re.search("▲ ✓[^▼]*a majority", text)
    assert row_with(drawing, "no majority") > tear or re.search("▼ ✗[^▲]*no majority", text)


def filled_texts(drawing):
    return [span.text.strip() for line in drawing.lines for span in line if span.filled]


def test_a_tear_is_unbroken_and_neither_speech_nor_verdicts_stand_in_it():
    drawing = drawn(row_of("x"), bubble=Bubble("n1", "Who leads?"), **SPLIT)
    tear = row_with(drawing, "SPLIT")
    assert drawing.plain().splitlines()[tear].strip("╲╱ ") == "NETWORK SPLIT"
    assert row_with(drawing, "a majority") < tear < row_with(drawing, "no majority")
    assert row_with(drawing, "Who leads?") < box_of(drawing, "n1").y


def test_a_restart_is_louder_than_a_timeout_or_an_old_crash():
    down = Card("n3", "server", Chip("✗ down", "red"), "down")
    cards = (
        CARDS[0]._replace(event="just restarted", event_kind="return"),
        CARDS[1]._replace(event="timer ran out", event_kind="timeout"),
        down,
    )
    assert filled_texts(drawn(row_of("x"), cards=cards)) == ["just restarted", "n1: just restarted"]


def test_a_pause_is_loud_only_in_its_own_round():
    paused = [Card(node, "server", Chip("‖ paused", "amber"), "paused") for node in NODES]
    paused[0] = paused[0]._replace(event="just paused", event_kind="pause")
    assert filled_texts(drawn(row_of("x"), cards=tuple(paused))) == ["‖ paused", "n1: just paused"]


def test_an_old_alarm_stays_but_is_quiet():
    drawing = drawn(row_of("x"), alarm="Two leaders.", has_old_alarm=True)
    assert "As before: Two leaders." in drawing.plain()
    assert not filled_texts(drawing)


def test_a_new_partition_says_so_and_an_old_one_judges_only_the_side_of_the_speaker():
    assert "SPLIT, just now" in drawn(row_of("x"), new_cuts=SPLIT["cuts"], **SPLIT).plain()
    old = drawn(row_of("x"), has_old_cuts=True, bubble=Bubble("n2", "Who leads?"), **SPLIT).plain()
    assert "no majority" in old
    assert "a majority" not in old


def test_a_broken_connection_has_a_line():
    assert "(link broke)╌" in drawn(row_of("x"), resets=frozenset({("n1", "n2")})).plain()


def test_a_lost_message_shows_its_direction():
    assert re.search("▸╌*✗", drawn(row_of("x"), arrows=(message("n1", "n2", "lost"),)).plain())


def test_a_repaired_link_is_a_line_without_a_tip_and_its_news_stands_near_the_nodes():
    drawing = drawn(row_of("x"), height=40, event="It heals.", repairs=frozenset({("n1", "n2")}))
    assert re.search(r"✓\)━+│ n2", drawing.plain())
    assert row_with(drawing, "It heals.") == box_of(drawing, "n3").y + 4


def test_a_brace_stands_above_the_lanes_and_a_rule_separates_them_from_the_feet():
    grid = row_of("x")._replace(columns={0: Column(foot=Chip("chosen"))}, brace=Brace(0, 0, "kept"))
    drawing = drawn(grid)
    assert row_with(drawing, "kept") < box_of(drawing, "n1").y
    assert set(drawing.plain().splitlines()[row_with(drawing, "chosen") - 1].strip()) == {"─"}


def test_a_request_and_its_answer_do_not_cross():
    drawing = drawn(row_of("x"), arrows=(message("n1", "n2"), message("n2", "n1")))
    assert read_arrows(drawing) == {("n1", "n2"), ("n2", "n1")}
    assert not re.search("━┃|┃━", drawing.plain())


def test_a_one_way_cut_has_a_tip_and_a_two_way_cut_has_none():
    one_way = drawn(row_of("x"), cuts=frozenset({("n1", "n2")})).plain()
    assert re.search(r"\(link cut\)╌*✂│ n2", one_way)
    assert "n1 → n2" in one_way
    two_way = drawn(row_of("x"), cuts=frozenset({("n1", "n2"), ("n2", "n1")})).plain()
    assert "(link cut ✂)" in two_way
    assert "✂│" not in two_way


@pytest.mark.parametrize(("width", "height"), [(80, 24), (40, 12), (120, 36)])
def test_speech_is_always_in_sight_and_has_its_speakers_name(width, height):
    text = drawn(row_of("x"), width, height, bubble=Bubble("n2", "Who leads?", "Ping")).plain()
    assert 'n2: "Who leads?" (Ping)' in text


def test_groups_a_limit_and_phases_are_drawn():
    groups = (Group(0, ("n1", "n2"), Chip("a majority")), Group(1, ("n2", "n3"), Chip("maybe", look="dashed")))
    grid = row_of("x", "y")._replace(groups=groups, limit=Limit(0, "cut here"))
    board = Board({}, grid, phases=Phases(("elect", "serve"), 1, "answer clients", {"n3": 0}))
    drawing = draw(slide_of(Scene(board, CARDS)), 80, 30)
    text = drawing.plain()
    assert all(part in text for part in ("╔", "┏╍", "a majority", "cut here", "SERVE", "answer clients", "▴ n3"))
    assert re.search("┃ n2 ┃ +in both", text)
    assert not drawing.overflow


def test_the_second_row_names_the_variant_and_row_22_has_the_one_sentence():
    scene = Scene(Board({}, row_of("x"), Chip("A note."), (Chip("stored", look="hollow"),)), CARDS, variant="broken")
    slide = slide_of(scene)._replace(headline="The headline.")
    text = draw(slide, 80, 24, keys="q").plain()
    assert text.splitlines()[1] == " (broken)"
    assert text.splitlines()[21] == " The headline."
    details = ("A sentence.", "The narration.", "A note.", "[stored]")
    assert not any(words in text for words in details)
    text = draw(slide_of(replace(scene, details=True, arrows=(message("n1", "n2"),))), 80, 24, keys="q").plain()
    assert all(words in text for words in details)


def test_an_alarm_fills_its_row_and_is_whole_with_details():
    alarms = {"alarm": "✗ Two leaders. It violates One (at most one).", "brief_alarm": "✗ Two leaders."}
    drawing = drawn(row_of("x"), **alarms)
    assert all(span.filled for span in drawing.lines[row_with(drawing, "Two leaders")])
    assert "at most one" not in drawing.plain()
    assert "at most one" in drawn(row_of("x"), details=True, **alarms).plain()


@pytest.mark.parametrize(("count", "size", "rows"), [(5, (80, 24), 3), (9, (80, 24), 1), (3, (120, 40), 3)])
def test_lanes_are_as_high_as_the_window_allows(count, size, rows):
    nodes = tuple(f"n{number}" for number in range(count))
    drawing = drawn(Grid(nodes, {}, {}), *size, cards=tuple(Card(node, "server", Chip()) for node in nodes))
    assert {box_of(drawing, node).height for node in nodes} == {rows}


def test_a_large_tree_shows_what_has_changed_and_counts_the_rest():
    items = {("a", f"{n:02}"): Item(Chip(f"node{n}", look="hollow", new=n == 39)) for n in range(40)}
    drawing = drawn(Tree({("a",): Item(Chip("/a")), **items}))
    text = drawing.plain()
    assert len(drawing.lines) == 24
    assert all(words in text for words in ("/a", "node39", f"and {40 - text.count('node')} more"))


def test_values_that_would_fill_the_window_with_footnotes_are_shortened():
    drawing = drawn(row_of(*(f"first{'x' * 200}last{number}" for number in range(9))))
    assert len(drawing.lines) == 24
    assert re.search("firstx+…x+last8", drawing.plain())


def test_a_click_on_a_name_means_its_node():
    drawing = drawn(row_of("x"))
    lines = drawing.plain().splitlines()
    for spot in (spot for spot in drawing.spots if spot.what in NODES):
        assert any(spot.what in line[spot.x : spot.x + spot.width] for line in lines[spot.y : spot.y + spot.height])
    assert {spot.what for spot in drawing.spots} == {*NODES, 0}


def test_a_deleted_item_stays_for_a_round_and_its_watch_fires():
    root, child = {("a",): Item(Chip("/a"))}, {("a", "b"): Item(Chip("b", look="hollow"))}
    watches = (Watch("n1", ("a", "b")), Watch("n2", ("a",)))
    board = with_changes(Board({}, Tree(root | child, watches)), Board({}, Tree(root)))
    assert board.body.items["a", "b"].chip.look == "gone"
    assert board.note.text == "2 watches fire"


def test_a_watch_that_ends_with_its_session_does_not_fire():
    root = {("a",): Item(Chip("/a"))}
    assert with_changes(Board({}, Tree(root, (Watch("n1", ("a",)),))), Board({}, Tree(root))).body.watches == ()


@pytest.mark.parametrize("story", ["paxos/highest-wins", "zookeeper/exclusive-lock"])
def test_no_node_and_no_sentence_jumps_between_rounds(story):
    deck = deck_of(load_scenario(story).perform())
    drawings = [draw(deck.slide(at), 80, 24) for at in range(deck.last + 1)]
    spots = {spot for drawing in drawings for spot in drawing.spots if isinstance(spot.what, str)}
    assert len(spots) == len({spot.what for spot in spots}) > 1
    assert len({drawing.words for drawing in drawings}) == 1


def test_chinese_wraps_by_cells_and_never_before_a_full_stop():
    assert wrapped("多数派已经承诺。p1 提议 red。", 14) == ("多数派已经承", "诺。p1 提议", "red。")
    assert wrapped("没能到达 p1。", 11) == ("没能到达", "p1。")


TEXTS = st.text("ab 中\u0301\n", max_size=40)
CHIPS = st.builds(Chip, TEXTS, look=st.sampled_from(["plain", "hollow", "solid", "gone"]), joins=st.booleans())
GRIDS = st.dictionaries(st.tuples(st.sampled_from(["n1", "queue"]), st.integers(0, 5)), CHIPS).map(
    lambda cells: Grid(("n1", "queue"), {key: Column(chip, chip) for (_, key), chip in cells.items()}, cells)
)
ITEMS = st.builds(Item, CHIPS, TEXTS, st.sampled_from([None, "n1", "stranger"]))
TREES = st.dictionaries(st.lists(st.sampled_from("ab"), max_size=3).map(tuple), ITEMS).map(
    lambda items: Tree(items, tuple(Watch(node, path) for node, path in zip((*NODES, "stranger"), items, strict=False)))
)
PACKETS = st.builds(Bytes, TEXTS, st.lists(st.builds(Field, TEXTS, st.binary(max_size=50), TEXTS)).map(tuple))
ENDS = st.sampled_from([*NODES, "client"])
ARROWS = st.lists(st.builds(Arrow, ENDS, ENDS, TEXTS, TEXTS, st.just("arrived")), max_size=5).map(tuple)


@pytest.mark.long
def test_any_board_is_drawn_in_any_window(amount):
    @settings(max_examples=amount(40, soak=300))
    @given(GRIDS | TREES | PACKETS, st.integers(1, 130), st.integers(1, 45), ARROWS)
    def is_drawn(body, width, height, arrows):
        drawing = drawn(body, width, height, arrows)
        assert len(drawing.lines) >= height
        assert {sum(width_of(span.text) for span in line) for line in drawing.lines} == {max(width, 20)}
        assert "A sentence." in drawing.plain()
        assert not (width >= 80 and drawing.overflow)

    is_drawn()


def test_a_text_on_a_line_or_on_a_token_is_noticed():
    drawing = draw(deck_of(load_scenario("raft/normal").perform()).slide(2), 80, 24)
    assert not list(covered_lines(drawing))
    for covered in ("┃", "━", "(vote?)"):
        text = drawing.plain().replace(covered, "x" * len(covered))
        spoiled = drawing._replace(lines=[[Span(line.ljust(80))] for line in text.splitlines()])
        assert list(covered_lines(spoiled))


def test_a_round_that_needs_a_wide_gutter_does_not_cost_the_others_their_columns():
    deck = deck_of(load_scenario("three-phase-commit/backup-finishes").perform())
    assert not [at for at in range(deck.last + 1) if "account" not in draw(deck.slide(at), 80, 24).plain()]


def test_a_tree_says_what_the_round_has_done_to_an_item():
    deck = deck_of(load_scenario("zookeeper/a-small-tree").perform())
    created, written = (draw(deck.slide(at), 80, 24).plain() for at in (1, 2))
    assert re.search(r"┃ w2 ┃ +new", created)
    assert written.count("changed") == 1
    assert " new" not in written
