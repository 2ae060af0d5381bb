"""The SVG renderer on boards that are made for the test: many nodes, long words, bytes, every fault."""

import re
from dataclasses import replace
from itertools import pairwise, permutations
from unittest.mock import Mock

import pytest

from consensus_lab.board.slide import Arrow, Bubble, Card, Frame, Scene, SideVerdict, Slide
from consensus_lab.board.svg import NARROW, WIDE, svg
from consensus_lab.board.svg.shapes import block
from consensus_lab.language.catalogue import speaking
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
from consensus_lab.scenarios.narration import Poll
from tests.board.svg.reading import SVG, Reading, classes_of, faults_of, jumps_in

each_size = pytest.mark.parametrize("size", [WIDE, NARROW], ids=["wide", "narrow"])


def slides(*scenes: Scene) -> list[Slide]:
    frame = Frame(scenes)
    return [Slide("", scene, frame, "A sentence.", "", at, len(scenes), ()) for at, scene in enumerate(scenes)]


def scene(body, nodes=("n1", "n2"), badge="follows", **more) -> Scene:
    return Scene(Board({}, body), tuple(Card(name, "server", Chip(badge, "teal")) for name in nodes), **more)


def log(rows, length: int) -> Grid:
    cells = {(row, at): Chip(f"1.{at}", "teal", "solid") for row in rows for at in range(length)}
    return Grid(tuple(rows), dict.fromkeys(range(length), Column()), cells, Brace(0, 1, "the window"))


def read(one: Scene, size=WIDE) -> Reading:
    return Reading(svg(slides(one)[0], size))


def words(slide: Slide, size) -> list[str]:
    return Reading(svg(slide, size)).words


def with_standing(one: Scene, node: str, standing: Standing) -> Scene:
    return replace(
        one, cards=tuple(card._replace(standing=standing) if card.name == node else card for card in one.cards)
    )


FIVE = ("n1", "n2", "n3", "n4", "n5")


def test_the_reading_finds_text_on_text_on_a_node_and_on_a_line():
    source = svg(slides(scene(log(FIVE, 2), FIVE, arrows=(Arrow("n1", "n5", "Ping", "Ping", "arrived"),)))[0])
    clean = Reading(source)
    spots = {
        "covers node n2": clean.place_of("n2"),
        "covers message n1 n5 0": clean.lines["message n1 n5 0"][20],
        "1.0 covers": next(text.box.middle for text in clean.texts if text.words == "1.0"),
    }
    assert list(clean.overlaps()) == []
    for fault, (x, y) in spots.items():
        blot = (
            f'<g data-key="blot"><text x="{x - 9:.0f}" y="{y + 4:.0f}" font-size="14" textLength="18">blot</text></g>'
        )
        assert any(fault in each for each in Reading(source.replace("</svg>", f"{blot}</svg>")).overlaps())


@each_size
@pytest.mark.parametrize("count", [0, 1, 4, 6, 9, 16])
@pytest.mark.parametrize("kind", ["ring", "two sides", "tree"])
def test_any_number_of_nodes_has_room(size, count, kind):
    nodes = [f"n{number}" for number in range(count)]
    arrows = [Arrow(nodes[0], to, f"Append {to}", "Append", "arrived") for to in (*nodes, "client", "zk") if nodes]
    items = {("app", node): Item(Chip(node, "teal", "hollow"), "version 1", node) for node in nodes}
    tree = Tree(items, tuple(Watch(node, ("app", "n0")) for node in nodes))
    body = tree if kind == "tree" else log(nodes[kind == "two sides" :], 3)
    (slide,) = slides(scene(body, nodes, arrows=tuple(arrows)))
    assert faults_of(slide, size) == []


@each_size
def test_a_long_log_shows_a_window_with_the_latest_change_and_counts_the_rest(size):
    first, last = log(["n1", "n2"], 40), log(["n1", "n2"], 41)
    early = last._replace(cells={**last.cells, ("n1", 2): Chip("new", "red", "solid")})
    _, grown, changed = slides(scene(first), scene(last), scene(early))
    shown = {word for word in words(grown, size) if word.startswith("1.")}
    assert "1.40" in shown
    assert f"‹ {41 - len(shown)} more" in words(grown, size)
    assert "new" in words(changed, size)
    assert any(word.endswith("more ›") for word in words(changed, size))
    assert faults_of(grown, size) + faults_of(changed, size) == []


@each_size
def test_a_large_tree_shows_the_latest_change_and_counts_the_rest(size):
    items = {(f"item{number:02}",): Item(Chip(f"item{number:02}", "ink", "hollow")) for number in range(60)}
    _, slide = slides(scene(Tree(items)), scene(Tree({**items, ("item30",): Item(Chip("item30"), "changed")})))
    shown = [word for word in words(slide, size) if word.startswith("item")]
    assert "changed" in words(slide, size)
    assert f"and {60 - len(shown)} more" in words(slide, size)
    assert faults_of(slide, size) == []


@each_size
def test_bytes_are_shown_field_by_field(size):
    fields = (Field("length", b"\0\0\0\x2d", "45"), Field("password", bytes(16)), Field("data", bytes(100), "zeros"))
    (slide,) = slides(scene(Bytes("ConnectRequest", fields)))
    assert "00 00 00 2d" in words(slide, size)
    assert "and 68 more" in " ".join(words(slide, size))
    assert faults_of(slide, size) == []


@each_size
@pytest.mark.parametrize("text", ['</text><script>"&', "x" * 120, "a few words " * 12, "很长的一句话，没有空格。" * 4])
def test_a_users_text_stays_text_and_whole(size, text):
    chip = Chip(text, "ink", "hollow")
    grid = Grid((text, "queue"), {0: Column(chip, chip)}, {(text, 0): chip}, Brace(0, 0, text))
    for body in (grid, Tree({(text,): Item(chip, text, text)}), Bytes(text, (Field(text, b"", text),))):
        arrows = (Arrow(text, "n2", text, text, "lost"),)
        (slide,) = slides(scene(body, (text, "n2"), text, arrows=arrows, alarm=text))
        assert faults_of(slide, size) == []
        assert "<script" not in svg(slide, size)


def test_letters_that_xml_forbids_are_replaced():
    (slide,) = slides(scene(log(["n\x1b"], 2), ["n\x1b"]))
    assert "n\ufffd" in words(slide._replace(sentence="\x00"), WIDE)


@each_size
def test_faults_are_explained_and_carry_data_for_scripts(size):
    fates = {"n2": "lost", "n3": "refused", "n4": "flying"}
    cards = (Card("n1", "", Chip()), Card("n2", "", Chip("down"), "down"), *(Card(n, "", Chip()) for n in ("n3", "n4")))
    arrows = tuple(Arrow("n1", to, "Accept red", "Accept", fate) for to, fate in fates.items())
    cuts = frozenset({("n1", "n2"), ("n2", "n1"), ("n3", "n4")})
    reading = read(Scene(Board({}, log([], 0)), cards, arrows, cuts, details=True), size)
    assert {part.get("data-to"): part.get("data-fate") for part in reading.with_class("arrow")} == fates
    assert [part.get("data-node") for part in reading.with_class("node") if part.get("data-status") == "down"] == ["n2"]
    heads = {cut.get("data-from"): any("tip" in classes_of(each) for each in cut) for cut in reading.with_class("cut")}
    assert heads == {"n1": False, "n3": True}, "only a one-way cut has an arrowhead"
    open_heads = [part for part in reading.with_class("arrow") if any("open" in classes_of(each) for each in part)]
    assert [part.get("data-to") for part in open_heads] == ["n4"], "a message in flight shows its direction"
    assert {"lost", "rejected", "in flight", "✂ Cut in the network: n1 ↔ n2, n3 → n4"} <= set(reading.words)
    assert "Accept red" not in reading.words, "a line has no label"
    assert list(reading.overlaps()) == []


@pytest.mark.parametrize(("value", "tone"), [("red", "ink"), ("x", "red")])
def test_failures_are_red_only_if_no_value_is(value, tone):
    cards = (Card("n1", "", Chip()), Card("n2", "", Chip("✗ down", "red"), "down"))
    lost = (Arrow("n1", "n2", f"Accept {value}", "Accept", "lost"),)
    (slide,) = slides(Scene(Board({}, log([], 0)), cards, lost, frozenset({("n1", "n2")}), alarm="Two values"))
    assert classes_of(Reading(svg(slide)).parts["alarm"][0]) == {"solid", tone}
    assert bool(re.search(r'<(rect|path|text) class="[^"]*\bred', svg(slide))) == (tone == "red")


def test_equal_nodes_without_cells_sit_on_a_ring_and_logs_get_lanes():
    assert len({read(scene(log(FIVE, 0), FIVE)).place_of(node)[0] for node in FIVE}) == 3
    assert len({read(scene(log(FIVE, 2), FIVE)).place_of(node)[0] for node in FIVE}) == 1


@each_size
def test_a_node_keeps_its_seat_when_it_becomes_the_leader(size):
    calm = scene(log(FIVE, 2), FIVE)
    talking = replace(calm, arrows=(Arrow("n2", "n4", "Ping", "Ping", "arrived"),), bubble=Bubble("n2", "Hello."))
    busy = Standing("leader", facts=(Chip("term 2"),), tally=Tally("1 vote in, needs 3", FIVE, FIVE[:1], 3, False))
    assert jumps_in(slides(calm, with_standing(talking, "n2", busy)), size) == []


@each_size
@pytest.mark.parametrize("speaker", ["n1", "n2", "n5"])
def test_speech_stands_on_its_speakers_side_and_moves_nobody(size, speaker):
    silent = scene(log(FIVE, 2), FIVE, sides=(("n1", "n3"), ("n2",), ("n4", "n5")))
    both = slides(silent, replace(silent, bubble=Bubble(speaker, "Is anybody there?")))
    assert faults_of(both[1], size) + jumps_in(both, size) == []


@each_size
def test_a_window_shows_the_cell_that_the_sentence_mentions(size):
    (slide,) = slides(scene(log(["n1", "n2"], 40)))
    mentioning = slide._replace(frame=Frame((slide.scene,), (("n1 has 1.3.", ""),)))
    assert "1.3" not in words(slide, size)
    assert "1.3" in words(mentioning, size)


def test_a_faint_arrow_is_quiet_and_the_key_explains_it():
    arrows = (Arrow("n1", "n2", "Put", "Put", "arrived"), Arrow("n1", "n3", "Ping", "Ping", "flying", is_faint=True))
    reading = read(scene(log(FIVE, 2), FIVE, arrows=arrows))
    assert [part.get("data-to") for part in reading.with_class("quiet")] == ["n3"]
    assert "in flight" in reading.words


@each_size
def test_a_message_between_two_neighbors_that_both_lead_keeps_its_token(size):
    arrows = (Arrow("n1", "n2", "Put", "Put", "arrived", token=Chip("A", look="hollow")),)
    talking = with_standing(scene(log(FIVE, 2), FIVE, arrows=arrows), "n1", Standing("leader"))
    reading = read(with_standing(talking, "n2", Standing("leader")), size)
    assert "A" in reading.words
    assert list(reading.overlaps()) == []


@each_size
def test_a_partition_tears_the_ground_and_a_lost_message_ends_in_the_tear(size):
    verdicts = (SideVerdict("2 of 3: a majority", True), SideVerdict("1 of 3: no majority", False))
    arrows = (Arrow("n1", "n2", "Ping", "Ping", "lost"), Arrow("client", "n2", "Write", "Write", "arrived"))
    split = scene(log(FIVE[:3], 2), FIVE[:3], arrows=arrows, sides=(("n1", "n3"), ("n2",)), verdicts=verdicts)
    reading = read(split, size)
    tear = float(re.findall(r"\d+", reading.parts["tear 0"].get("transform"))[1])
    heights = {text.words: text.box.middle[1] for text in reading.texts}
    assert max(heights["n1"], heights["n3"], heights["2 of 3: a majority"]) < tear
    assert min(heights["n2"], heights["client"], heights["1 of 3: no majority"]) > tear
    assert max(y for _, y in reading.lines["message n1 n2 0"]) == pytest.approx(tear, abs=1)


@each_size
def test_all_to_all_traffic_is_one_bar_unless_a_message_is_lost(size):
    four = FIVE[:4]
    votes = [
        Arrow(one, other, "Vote", "Vote", "arrived", token=Chip(f"for {one}")) for one, other in permutations(four, 2)
    ]
    whole = read(scene(log(four, 1), four, arrows=tuple(votes)), size)
    assert "bar" in whole.parts
    assert [words for words in whole.words if words.startswith("for ")] == [f"for {node}" for node in four]
    lossy = read(scene(log(four, 1), four, arrows=(*votes[1:], votes[0]._replace(fate="lost"))), size)
    assert ("bar" in lossy.parts, len(lossy.with_class("arrow"))) == (False, 12)
    assert list(whole.overlaps()) + list(lossy.overlaps()) == []


def test_a_tally_names_those_who_are_counted_and_frames_as_many_as_are_needed():
    tally = Tally("2 votes in, needs 3", FIVE, ("n1", "n4"), needed=3, reached=False)
    reading = read(with_standing(scene(log(FIVE, 0), FIVE), "n1", Standing("contender", tally=tally)))
    assert [text.words for text in reading.texts if text.part == "words n1"] == ["follows", tally.text, "n1", "n4"]
    frame, *dots = reading.parts["words n1"].iter(f"{SVG}rect")
    assert [int(dot.get("x")) < int(frame.get("width")) for dot in dots] == [True, True, True, False, False]


@each_size
def test_groups_the_limit_and_the_phases_are_drawn(size):
    groups = (Group(0, ("n1", "n3"), Chip("old votes", look="dashed")), Group(1, ("n1", "n2"), Chip("promises")))
    grid = log(FIVE[:3], 3)._replace(groups=groups, limit=Limit(1, "cut here"))
    phases = Phases(("first", "second"), 1, "catch up", {"n3": 0})
    (slide,) = slides(replace(scene(grid, FIVE[:3]), board=Board({}, grid, phases=phases)))
    reading = Reading(svg(slide, size))
    assert [text.part for text in reading.texts if text.words == "in both quorums"] == ["words n1"]
    assert {text.words for text in reading.texts if text.part == "phases"} == {"first", "n3", "second", "catch up"}
    cells = {text.words: text.box for text in reading.texts}
    assert (
        cells["1.1"].right < float(re.findall(r"\d+", reading.parts["limit"].get("transform"))[0]) < cells["1.2"].left
    )
    assert faults_of(slide, size) == []


def test_a_bubble_says_whom_it_addresses_if_its_speaker_tells_others_something_else():
    keep = Arrow("n1", "n2", "DIFF", "DIFF", "arrived", speech="Keep it.")
    cut = Arrow("n1", "n3", "TRUNC", "TRUNC", "arrived", speech="Cut it.")
    for arrows, said in (((keep,), "n1 says: “Keep it.”"), ((keep, cut), "n1 to n2: “Keep it.”")):
        reading = read(scene(log(FIVE[:3], 1), FIVE[:3], arrows=arrows, bubble=Bubble("n1", "Keep it.")))
        assert " ".join(text.words for text in reading.texts if "bubble" in text.part) == said


def test_the_note_and_the_legend_are_details_except_a_red_note_and_the_looks_in_sight():
    def shown(note: Chip, *, details: bool) -> set[str]:
        board = Board({}, log(FIVE, 1), note, (Chip("stored", look="hollow"), Chip("final", look="solid")))
        reading = read(replace(scene(board.body, FIVE), board=board, details=details))
        return {"a note", "stored", "final"} & set(reading.words)

    assert shown(Chip("a note"), details=False) == {"final"}
    assert shown(Chip("a note", "red"), details=False) == {"a note", "final"}
    assert shown(Chip("a note"), details=True) == {"a note", "stored", "final"}


def highlighted(reading: Reading) -> set[str]:
    """The keys of the parts in which something is marked as new."""
    parts = reading.parts.items()
    return {key for key, part in parts if any(classes_of(each) & {"mark", "glow"} for each in part.iter())}


def test_only_what_has_changed_is_highlighted_and_then_the_key_says_so():
    grid = log(FIVE, 1)
    assert highlighted(read(scene(grid, FIVE))) == set()
    cells = {
        **grid.cells,
        ("n1", 0): Chip("A", look="hollow", new=True),
        ("n2", 0): Chip("A", look="solid", settled=True),
    }
    changed = scene(grid._replace(cells=cells), FIVE)
    changed = with_standing(changed, "n3", Standing(facts=(Chip("term 2", new=True),)))
    changed = with_standing(changed, "n4", Standing(facts=(Chip("term 1"),)))
    assert highlighted(read(changed)) == {"cell n1 0", "cell n2 0", "words n3", "key"}


@each_size
def test_an_event_stands_beside_its_node(size):
    cards = (
        Card("n1", "", Chip("✗ down", "red"), "down", event="just went down"),
        Card("n2", "", Chip("follows"), event="timer ran out", event_kind="timeout"),
    )
    reading = read(Scene(Board({}, log(FIVE[:2], 1)), cards, event="The network heals."), size)
    assert [text.words for text in reading.texts if text.part == "words n1"] == ["just went down"]
    assert [text.words for text in reading.texts if text.part == "words n2"] == ["follows", "timer ran out"]
    assert {"words n1", "words n2", "notes"} <= highlighted(reading)


@each_size
@pytest.mark.parametrize("rank", ["member", "leader"])
def test_each_message_of_a_broadcast_and_of_its_answers_keeps_its_token(size, rank):
    for links in ([("n1", to) for to in FIVE[1:]], [(sender, "n1") for sender in FIVE[1:]]):
        arrows = tuple(Arrow(*link, "Put", "Put", "arrived", token=Chip("store x=12", look="hollow")) for link in links)
        reading = read(with_standing(scene(log(FIVE, 2), FIVE, arrows=arrows), "n1", Standing(rank)), size)
        assert reading.words.count("store x=12") == len(links)
        assert list(reading.overlaps()) == []


def test_a_bar_that_only_moves_along_a_time_axis_is_not_highlighted():
    def bar_at(start: int, words: str) -> Scene:
        cells = {("n1", start): Chip(words, look="solid", joins=True, new=True)}
        return scene(Grid(("n1",), dict.fromkeys(range(4), Column()), cells, axis=2))

    _, moved, ended = slides(bar_at(0, "lives"), bar_at(1, "lives"), bar_at(2, "is over"))
    assert [highlighted(Reading(svg(slide))) for slide in (moved, ended)] == [set(), {"cell n1 2", "key"}]


@each_size
def test_a_repair_or_a_new_cut_is_drawn_and_takes_the_empty_row_of_speech(size):
    talking = scene(log(FIVE, 1), FIVE, bubble=Bubble("n1", "Hello."))
    links = frozenset({("n1", "n3")})
    cut = replace(talking, bubble=None, cuts=links, new_cuts=links)
    repaired = replace(talking, bubble=None, repairs=links, event="It works again.")
    for slide, key in zip(slides(talking, cut, repaired)[1:], ("cut n1 n3", "repair n1 n3"), strict=True):
        assert {key, "headline", "notes"} & Reading(svg(slide, size)).parts.keys() == {key, "headline"}
        assert faults_of(slide, size) == []


def test_a_pause_is_the_headline_only_when_it_begins():
    talking = scene(log(FIVE[:2], 1), bubble=Bubble("n1", "Hello."))
    paused = replace(talking, bubble=None, cards=(talking.cards[0], Card("n2", "", Chip("‖ paused"), "paused")))
    pausing = replace(
        paused, cards=(paused.cards[0], paused.cards[1]._replace(event="just paused", event_kind="pause"))
    )
    rounds = slides(talking, pausing, paused)
    assert ["n2: just paused" in words(slide, WIDE) for slide in rounds] == [False, True, False]
    assert ["words n2" in highlighted(Reading(svg(slide))) for slide in rounds] == [False, True, False]


def test_a_faint_arrow_that_would_cross_a_bright_one_is_left_out_unless_a_question_follows():
    arrows = (Arrow("n1", "n3", "Put", "Put", "arrived"), Arrow("n2", "n4", "Ping", "Ping", "flying", is_faint=True))
    reading = read(scene(log(FIVE, 2), FIVE, arrows=arrows))
    assert [part.get("data-to") for part in reading.with_class("arrow")] == ["n3"]
    assert "in flight" not in reading.words
    (slide,) = slides(scene(log(FIVE, 2), FIVE, arrows=arrows))
    asking = slide._replace(question=Mock(spec=Poll))
    assert len(Reading(svg(asking)).with_class("arrow")) == 2


def test_requests_and_replies_of_several_clients_keep_their_tokens_and_do_not_cross():
    clients = ("c1", "c2", "c3")
    requests = [Arrow(name, "zk", "Get", "Get", "arrived", token=Chip("read")) for name in clients]
    replies = [Arrow("zk", name, "Got", "Got", "arrived", token=Chip("not there")) for name in clients]
    reading = read(scene(Tree({("app",): Item(Chip("/app"))}), clients, arrows=(*requests, *replies)))
    assert reading.words.count("read") == reading.words.count("not there") == 3
    heights = sorted([y for _, y in points] for points in reading.lines.values())
    assert all(max(upper) < min(lower) for upper, lower in pairwise(heights))


@pytest.mark.parametrize("length", range(10, 24, 2))
def test_the_cells_of_a_wide_picture_stand_beside_the_words_of_their_node(length):
    texts = read(scene(log(FIVE, length), FIVE, "promised 2.p1")).texts
    end_of_words = max(text.box.right for text in texts if text.part == "words n1")
    assert all(text.box.left > end_of_words for text in texts if text.part.startswith("cell "))


def test_a_server_with_a_card_holds_its_tree():
    cards = (Card("c1", "client", Chip(), is_client=True), Card("zk", "server", Chip()))
    reading = read(Scene(Board({}, Tree({("app",): Item(Chip("/app"))})), cards))
    assert reading.parts["item app"].get("data-of") == "zk"


def test_the_text_alternative_says_what_the_picture_shows():
    arrows = (Arrow("n1", "n2", "Ping 1", "Ping", "lost"),)
    reading = read(scene(log(["n1"], 1), arrows=arrows, bubble=Bubble("n1", "Are you there?")))
    said = "n1: follows. n2: follows. n1: 1.0 (filled). Ping from n1 to n2: lost. n1: Are you there?"
    assert reading.root.find(f"{SVG}desc").text == said


def test_words_that_were_drawn_in_one_language_are_not_reused_in_another():
    asking = scene(log(FIVE, 1), FIVE, arrows=(Arrow("client", "n1", "Write", "Write", "arrived"),))
    assert "client" in read(asking).words
    with speaking("zh"):
        assert "客户端" in read(asking).words


def test_a_file_brings_the_colours_of_both_grounds():
    (slide,) = slides(scene(log(["n1"], 2)))
    alone = svg(slide, standalone=True)
    assert set(re.findall(r"var\((--[\w-]+)", alone)) == set(re.findall(r"(--[\w-]+):#", alone))
    assert "prefers-color-scheme:dark" in alone
    assert "<style>" not in svg(slide)


def test_lines_end_between_words_and_never_before_chinese_punctuation():
    assert block("waits for DecisionRequest", 12, room=50, limit=200).lines == ("waits for", "DecisionRequest")
    assert block("等待协调者，然后提交", 10, room=50).lines == ("等待", "协调者，", "然后提交")
    assert block("PreAck（丢失）", 10, room=60).lines == ("PreAck", "（丢失）")
    assert block("c1 的会话过期", 10, room=55).lines == ("c1 的", "会话过期")


def test_a_cut_link_to_a_server_without_a_card_is_drawn():
    talks = scene(log([], 0), arrows=(Arrow("n1", "zk", "Ping", "Ping", "arrived"),))
    _, cut = slides(talks, scene(log([], 0), cuts=frozenset({("n1", "zk")})))
    reading = Reading(svg(cut, WIDE))
    assert [part.get("data-to") for part in reading.with_class("cut")] == ["zk"]
    assert [part.get("data-guest") for part in reading.with_class("guest")] == ["zk"]
