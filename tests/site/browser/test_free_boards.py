"""The playground's boards, and what can be done to any run: each result is a run that a link and a file repeat."""

import json
from typing import Any

import pytest

from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import speak
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.free.boards import free_boards
from consensus_lab.scenarios.saved_scenario import story
from consensus_lab.site.browser.live_story import MOST_STEPS
from consensus_lab.site.laboratory import sentences_in
from tests.site.browser.asking import END, ask, changed, choices, opened, run_of, searched


class Reader:
    """Acts at the end of the newest run."""

    def __init__(self, name: str) -> None:
        self.told = opened(name)

    def ask(self, what: str, **question: Any) -> Any:
        answer = ask(what, run=self.told["run"], **{"place": END} | question)
        assert isinstance(answer, str) or "wrong" not in answer, answer
        if isinstance(answer, dict) and "run" in answer:
            self.told = answer
        return answer

    def take(self, choice: str) -> Reader:
        self.ask("take", choice=choice)
        return self

    def send(self, node: str, text: str) -> Reader:
        self.ask("experiment", node=node, text=text)
        return self

    def wait(self, rounds: int = 40) -> Reader:
        """Let it play, until it comes to rest as in the page."""
        idle = 0
        for _ in range(rounds):
            idle = idle + 1 if self.ask("take", choice=None).get("idle", True) else 0
            if idle == 3:
                break
        return self

    @property
    def world(self):
        run = run_of(self.told)
        return run.after(run.steps)

    @property
    def leaders(self) -> list[str]:
        return [node for node, process in self.world.processes.items() if process.leads]

    def decided(self, node: str) -> str:
        return str([each.value for each in self.world.decisions if each.node == node])


def outcomes(steps) -> list[tuple[str, str]]:
    return [(str(step.choice), step.outcome) for step in steps]


def assert_link_and_file_repeat(reader: Reader) -> None:
    steps = run_of(reader.told).steps
    again = ask("follow", **reader.ask("way"))
    assert again["stopped"] is None
    assert outcomes(run_of(again).steps) == outcomes(steps)
    assert outcomes(story(reader.ask("text"), "saved.txt").perform().trace) == outcomes(steps)


@pytest.mark.long
def test_the_page_learns_both_limits_of_the_number_of_nodes() -> None:
    """The playground's menu lists the numbers from `least` to `most`, and is empty if either is missing."""
    reader = Reader("raft")
    size = reader.told["settings"]["size"]
    assert size["least"] <= size["count"] <= size["most"]
    smallest = reader.ask("follow", origin={"fresh": True, "nodes": size["least"]}, taken=[])
    assert "run" in smallest
    too_few = {"fresh": True, "nodes": size["least"] - 1}
    refusal = ask("follow", run=smallest["run"], origin=too_few, taken=[])["wrong"]
    assert f"{size['least']} to {size['most']}" in refusal


@pytest.mark.soak(
    in_ci=["ping", "two-phase-commit", "paxos", "raft", "zookeeper", "paxos/promise-forgotten", "zab/one-write"],
    covering="boards with a call, votes, proposers, a log and a tree; a faulty story and a correct one",
)
@pytest.mark.parametrize("name", [*free_boards(), *scenario_files()])
def test_whatever_the_page_offers_gives_a_run_that_a_link_and_a_file_repeat(name: str) -> None:
    reader = Reader(name)
    size = reader.told["settings"]["size"]
    offers = reader.wait(2).ask("offers")
    wishes = [{"text": text} for text in list(offers["experiments"])[-2:]]
    wishes += [{"text": offers["examples"][0], "node": node} for node in list(offers["receivers"])[-1:]]
    for wish in wishes:
        answer = ask("experiment", run=reader.told["run"], place=END, **wish)
        if "wrong" in answer:  # a story may end with a node that is down
            assert name not in free_boards(), answer
            assert answer["wrong"].startswith(("That cannot be done", "That would change"))
        else:
            reader.told = answer
        reader.wait(1)
    assert_link_and_file_repeat(reader)
    reader.ask("follow", origin={"fresh": True, "nodes": size and 5}, taken=[])
    assert not size or reader.world.cast.parameters[size["word"]] == 5
    assert_link_and_file_repeat(reader.wait(1))


@pytest.mark.long
def test_a_figure_that_was_taken_over_elects_again_and_shows_its_next_timer() -> None:
    reader = Reader("zab/normal").take("partition n3 | n1 n2")
    assert "next timer" in reader.told["deck"]["rounds"][-1]["wide"]
    assert reader.wait().leaders == ["n2"]
    assert_link_and_file_repeat(reader)
    assert "ruling" in reader.ask("search", bound={"states": 5, "engine": "python"})


def test_a_vote_that_was_cast_is_changed_on_a_branch_from_before_it() -> None:
    reader = Reader("two-phase-commit/commits")
    assert "p2 has already voted" in reader.ask("experiment", text="vote p2")["note"]
    assert "Abort" in reader.wait().decided("p1")
    assert not any(one["narration"] for one in reader.told["deck"]["rounds"])


@pytest.mark.long
def test_a_prepared_request_for_another_value_breaks_no_claim() -> None:
    reader = Reader("paxos").take("submit p1 Propose(green)").wait()
    assert "green" in reader.decided("l1")
    assert reader.world.violations() == ()


@pytest.mark.long
def test_a_counterexample_with_another_cast_goes_on_and_fits_into_a_link() -> None:
    told = changed("paxos/one-proposer", "Acceptor.accept", "accept.ballot >= self.promised", "True")
    found = searched(told, {"step": 0})
    assert "p2" in [lane["id"] for lane in found["data"]["lanes"]]
    longer = ask("take", run=found["run"], place=END, choice="pause p2")
    again = ask("follow", **ask("way", run=found["run"], place=END))
    assert choices(again) == choices(longer)
    assert again["deck"]["rounds"][-1]["alarm"]
    assert "cannot include your rules" in ask("text", run=found["run"], place=END)["wrong"]


@pytest.mark.long
def test_an_answer_does_not_grow_with_the_run_and_every_place_can_be_asked_for() -> None:
    reader = Reader("zab")
    sizes = [len(json.dumps(reader.ask("take", choice=None))) for _ in range(60)]
    assert sizes[-1] < 1.05 * sizes[20]
    assert len([each for each in reader.ask("way")["taken"] if each]) < 100, "heartbeats take no room in a link"
    data = reader.ask("view", place={"step": 1000})["data"]
    assert [frame["choice"] for frame in data["frames"]] == choices(reader.told)[900:1100]
    assert data["first"] == 900


@pytest.mark.parametrize(
    ("link", "sentence"),
    [
        ({"origin": {"changes": {"acceptor": "mine.py:Acceptor"}}}, "has no setting"),
        ({"origin": {"changes": {"proposers": "1000000"}}}, "has no setting"),
        ({"origin": {"fresh": True, "variants": ["learners=1000000"]}}, "has no setting"),
        ({"origin": {"fresh": True, "nodes": 1000000}}, "1 to 9"),
        ({"origin": {"trial": "mine.py"}}, "has no cast"),
        ({"taken": [None] * (MOST_STEPS + 1)}, "at most 20000 steps"),
    ],
)
def test_a_link_names_no_file_and_no_huge_cast(link: dict[str, Any], sentence: str) -> None:
    assert sentence in ask("open", story="paxos", **link)["wrong"]


def test_a_choice_in_a_link_is_no_code(capsys: pytest.CaptureFixture[str]) -> None:
    origin = {"changes": {"requests": "none"}}  # else a text that cannot be read stands for the cast's own request
    told = ask("open", story="paxos", origin=origin, taken=[["submit p1 Propose(print('ran'))", None]])
    assert told["stopped"]
    assert capsys.readouterr().out == ""


@pytest.mark.long
def test_the_browsers_catalogues_have_the_words_of_the_free_board() -> None:
    with speaking("zh"):
        speak(sentences_in("zh"), "zh")
        reader = Reader("two-phase-commit").wait()
        said = [reader.told["title"], *reader.ask("offers")["experiments"].values()]
        said += [reader.ask("take", choice=None)["nothing"], reader.ask("experiment", text="vote p1")["note"]]
    assert [each for each in said if each.isascii()] == []


@pytest.mark.long
class TestThingsToTry:
    """As the playground's page words them."""

    def test_the_write_of_a_leader_that_is_cut_off_is_discarded(self) -> None:
        reader = Reader("zab").wait().take("partition n3 | n1 n2").send("n3", "add 5").wait()
        assert reader.world.processes["n3"].history.last_logged.counter == 1
        assert reader.take("heal all").wait().leaders == ["n2"]
        assert {process.history.last_logged.counter for process in reader.world.processes.values()} == {0}

    @pytest.mark.parametrize(("name", "blocks"), [("two-phase-commit", True), ("three-phase-commit", False)])
    def test_a_crash_while_the_votes_are_on_their_way(self, name: str, blocks: bool) -> None:
        reader = Reader(name).wait(2)
        assert {message["name"] for message in reader.ask("offers")["flight"]} == {"Yes"}
        assert (reader.take("crash coordinator").wait().decided("p1") == "[]") == blocks

    def test_a_late_proposer_proposes_the_chosen_value(self) -> None:
        reader = Reader("paxos").wait().send("p3", "pizza").wait()
        proposed = [each for each in choices(reader.told) if each.startswith("deliver p3 -> a1 Accept(")]
        assert proposed
        assert all(reader.world.processes["p1"].chosen in each for each in proposed)

    def test_the_lock_of_a_crashed_client_is_freed_when_its_session_expires(self) -> None:
        reader = Reader("zookeeper:lock").wait(2)
        (holder,) = reader.leaders
        reader.take(f"crash {holder}")
        deck = run_of(reader.wait().told).deck
        assert "holds the lock" in " ".join(map(deck.sentence, range(deck.last))).partition("expires")[2]

    def test_a_watch_fires_once(self) -> None:
        reader = Reader("zookeeper").wait().send("c1", "ls -w /").wait()
        deck = run_of(reader.send("c2", "create /a").wait().send("c2", "create /b").wait().told).deck
        assert sum("wakes c1" in deck.sentence(at) for at in range(deck.last)) == 1
