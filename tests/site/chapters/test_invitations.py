"""Each experiment to which a page invites the reader is performed by a test, as the page words it."""

import re
from pathlib import Path

import pytest

from consensus_lab.zookeeper.teaching.widgets.wire import exchange, stream_cuts
from tests.site.browser.asking import END, START, ask, changed, offered, opened, run_of, searched, source

TESTS = Path(__file__).parents[2]
PAGES = TESTS.parent / "site" / "pages"
INVITES = re.compile(
    r"(?:^|[.?] )(?:(?:then|now) )?(?:try|test it|crash|drag|move|take over|change|choose|replace|type|click|break) "
    r"|\*\*(?:Take over here|Check every schedule|Replay with this rule)",
    re.IGNORECASE,
)
MANUALS = {
    "index",
    "getting-started",
    "install",
    "in-the-terminal",
    "figures",
    "teaching",
    "plans",
    "grading",
    "lectures",
    "screen",
    "playground",
    "commands",
    "scenario-files",
    "measurements",
    "your-own-protocol",
}
"""They explain the controls, and have tests of their own. tests/site/test_own_protocol.py follows the tutorial."""
EXPERIMENTS = """
consistency | Try to put the four operations | each_history_of_the_page_is_one_step_down
disk | lose a write that it has acknowledged | recovery_loses_only_a_half_written_entry
disk | Choose how many of the other two | a_member_serves_only_with_a_majority_and_after_it_has_caught_up
distribution | Try all six cases | four_fates_look_the_same_and_two_of_them_book_the_seat
distribution | You can test the theorem yourself | only_the_copies_that_refuse_are_proved
distribution | change `ConsistentCopy.refuse` so that it answers | there_is_no_third_way
ensemble | Type `kill leader` | each_word_of_the_pages_table_reaches_a_client_and_the_board_and_the_trace_follow
ensemble | Then type `create /pizza hot` | a_class_writes_breaks_real_servers_and_finds_its_data_the_next_time
ensemble | Try this to see how | a_leader_that_is_cut_off_logs_a_write_and_drops_it_after_the_partition
finding-a-bug | to `HastyCaller.give_up` | the_line_that_the_reader_is_asked_to_add_ends_the_wait
in-practice | try all three outage lengths | each_mistake_has_its_own_fatal_outage
inside-the-client | Move the slider | the_client_is_connected_three_steps_before_its_watcher_knows
inside-the-client | Choose which server it has lost | the_lost_server_comes_last_and_the_pause_is_before_it
locks | Try it on a real server | without_the_herd_each_release_wakes_one_client
locks | Now try the whole line | the_events_of_five_writers
locks | let three clients read | readers_share_the_lock_but_do_not_pass_a_writer
multi-paxos | Try to break both rules | only_a_no_op_copes_with_every_hole
paxos | drop messages, delay them and crash nodes as you like | losing_delaying_and_crashing_breaks_no_claim
paxos | Try to get blue chosen | only_two_promises_can_miss_a_chosen_value
services | Move the moment of the change | a_change_between_two_reads_tears_the_configuration
sessions | Make the network cut longer | only_a_paused_client_believes_in_a_session_that_is_over
sessions | Choose a cut of 8 seconds | the_endings_of_an_outage
transactions | Move the slider to set the isolation level | the_table_and_the_widget_show_the_anomalies_that_can_happen
transactions | in a figure above | each_figure_of_transactions_gets_the_verdict_of_its_level
tree | Type these commands in order | the_commands_to_try_answer_and_change_what_the_page_says
two-phase-commit | Replace every `ctx.force` with `ctx.append` | without_forced_writes_a_crash_breaks_two_phase_commit
three-phase-commit | Move the slider | a_backup_copes_with_every_crash_but_not_with_a_partition
watches | Choose what happens to the client | a_write_during_an_outage_is_heard_only_if_the_session_lives
watches | Try this case | a_disconnect_hides_a_node_that_came_and_went_and_all_from_a_persistent_watch
what-zookeeper-is-for | Crash `c1` | only_an_ephemeral_node_lets_another_take_over_and_only_after_the_timeout
wire | find the two places where the receiver can act | the_receiver_can_act_at_two_places
what-zookeeper-is-for | Crash one, and | a_write_commits_exactly_if_a_majority_is_up_and_logs_then_agree
wire | see which two lengths change | two_lengths_follow_the_path
zab | Drag the end of the follower's log | a_leader_that_only_adds_leaves_a_longer_log_wrong
zookeeper-inside | Move the slider back | the_chapter_and_its_lecture_name_the_steps_of_the_recorded_request
zookeeper-inside | Try a read | a_read_stays_on_its_server_and_a_refusal_goes_the_whole_way
zookeeper-inside | kill both followers | a_write_that_only_a_fallen_leader_had_is_durable_nowhere_after_its_return
"""
NOTHING_TO_RUN = """
build-the-server | Now change sides | a figure of speech
in-practice | Choose a timeout well above | advice
inside-the-client | Now try these three cases | the text tells them
tree | Try the commands in this section | it only says where the shell is
zookeeper | Choose a password | advice
"""


def rows(table):
    return [line.split(" | ") for line in table.strip().splitlines()]


def paragraphs(page):
    text = re.sub(r"(?s)```.*?```", "", (PAGES / f"{page}.md").read_text("utf-8"))
    text = re.sub(r'(?s)<span class="paper">.*?</span>|<span class="screen">(.*?)</span>', r"\1", text)  # as on screen
    return [" ".join(paragraph.split()) for paragraph in text.split("\n\n")]


def test_every_invitation_has_its_experiment():
    known = rows(EXPERIMENTS) + rows(NOTHING_TO_RUN)
    pages = {path.stem for path in PAGES.glob("*.md")} - MANUALS
    inviting = [(page, text) for page in sorted(pages) for text in paragraphs(page) if INVITES.search(text)]
    assert [(page, text) for page, text in inviting if not any(p == page and w in text for p, w, _ in known)] == []
    assert [words for page, words, _ in known if not any(p == page and words in text for p, text in inviting)] == []
    folders = ("site/chapters", "zookeeper", "protocols")
    code = "".join(path.read_text("utf-8") for folder in folders for path in (TESTS / folder).rglob("*.py"))
    assert [name for _, _, name in rows(EXPERIMENTS) if f"def test_{name}(" not in code] == []


@pytest.mark.long
def test_only_the_copies_that_refuse_are_proved():
    assert searched(opened("copies/partition-consistent"), START)["ruling"] == "proved"
    found = searched(opened("copies/partition-available"), START)
    assert "LATEST" in found["headline"]
    assert found["data"]["frames"][-1]["violations"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("answer", "claim"),
    [
        ("Found(self.version) if self.reading else Written(self.version)", "LATEST"),
        ("Found(self.version)", "FITTING"),
        ("Written(self.version)", "FITTING"),
    ],
)
def test_there_is_no_third_way(answer, claim):
    found = searched(changed("copies/partition-consistent", "ConsistentCopy.refuse", "Unavailable()", answer), START)
    assert found["ruling"] == "falsified"
    assert claim in found["headline"]
    assert found["deck"]["rounds"]


@pytest.mark.long
@pytest.mark.parametrize(("story", "steps"), [("ping/answered", 1), ("paxos/one-proposer", 12)])
def test_losing_delaying_and_crashing_breaks_no_claim(story, steps):
    choices = [offer["choice"] for offer in offered(opened(story, steps), END)]
    for verbs in (("drop",), ("delay", "pause"), ("crash",)):
        choice = next(each for each in choices if each.startswith(verbs))
        told = ask("take", run=opened(story, steps)["run"], place=END, choice=choice)
        for _ in range(5):
            assert "wrong" not in ask("take", run=told["run"], place=END, choice=None)
        assert len(run_of(told).steps) > steps
        assert not any(step.world.violations() for step in run_of(told).steps)


@pytest.mark.long
def test_an_acceptor_without_its_condition_breaks_a_promise():
    told = changed("paxos/one-proposer", "Acceptor.accept", "accept.ballot >= self.promised", "True")
    assert not told["differs"]
    found = searched(told, START)
    assert "promised" in found["headline"]
    assert "2 proposers" in found["details"][0]
    assert found["data"]["frames"][-1]["violations"]


@pytest.mark.long
def test_each_figure_of_transactions_gets_the_verdict_of_its_level():
    above = " ".join(paragraphs("transactions")).partition("in a figure above")[0]
    rulings = [searched(opened(story), START)["ruling"] for story in re.findall(r"trace: (\S+)", above)]
    assert rulings == ["proved", "proved", "falsified", "falsified", "falsified", "proved"]


@pytest.mark.long
def test_without_forced_writes_a_crash_breaks_two_phase_commit():
    story = "two-phase-commit/commits"
    texts = {each["rule"]: source(story, each["rule"]) for each in opened(story)["rules"]}
    edits = {rule: text.replace("ctx.force", "ctx.append") for rule, text in texts.items() if "ctx.force" in text}
    for some in (edits, {"Coordinator.conclude": edits["Coordinator.conclude"]}):
        found = searched(opened(story, None, some), START)
        assert found["ruling"] == "falsified"
    assert any(frame["choice"].startswith("crash coordinator") for frame in found["data"]["frames"])


def test_the_receiver_can_act_at_two_places():
    kept = {count: stream_cuts.show(count=count).picture.body.fields[-1].name for count in range(1, 42)}
    assert [count for count, name in kept.items() if name != "kept for later"] == [19, 41]


def test_two_lengths_follow_the_path():
    short, long = (exchange("getData", path)[0] for path in ("/a", "/é"))
    assert [long[place] - short[place] for place in range(16) if long[place] != short[place]] == [1, 1]
