"""`run` on a protocol without a script neither stops silently nor hides the order in which messages arrive."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main

RACE = """
from dataclasses import dataclass
from consensus_lab.kernel import Cast, Process, Start, invariant, message, upon

@message
class Offer:
    color: str

@message
class Alarm:
    pass

@dataclass
class Sender(Process):
    color: str
    receivers: tuple

    @upon(Start)
    def start(self, start, ctx):
        ctx.broadcast(self.receivers, Offer(self.color))

    @upon(Offer)
    def begin(self, request, ctx):
        ctx.set_timer(Alarm(), 3.0)

    @upon(Alarm)
    def wake(self, alarm, ctx):
        ctx.decide(self.color)

@dataclass
class Receiver(Process):
    first: str = ""

    @upon(Offer)
    def hear(self, offer, ctx):
        self.first = self.first or offer.color

@invariant("DECIDED", "a color is decided")
def decided(view):
    return None if view.decisions else "nothing is decided"

def cast():
    receivers = ("a", "b")
    nodes = {"p": Sender("red", receivers), "q": Sender("blue", receivers), "a": Receiver(), "b": Receiver()}
    return Cast("race", nodes, (("p", Offer("go")),), eventually=(decided,))
"""


@pytest.fixture(autouse=True)
def in_a_new_folder(tmp_path: Path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def output_of(source: str, *arguments: str) -> str:
    """Run a protocol, and return the output with all blanks and line breaks reduced to one blank."""
    Path("race.py").write_text(source, "utf-8")
    result = CliRunner().invoke(main, ["run", *(arguments or ["race.py"])], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return " ".join(result.output.split())


def test_a_run_waits_for_the_timer_that_reaches_its_goal():
    assert "p decided red" in output_of(RACE)


def test_a_run_that_ends_without_its_goal_says_so():
    output = output_of(RACE.replace("ctx.decide(self.color)", "pass"))
    assert "Nothing more happens, and the goal DECIDED has not been reached." in output


def test_a_run_without_a_goal_names_the_timer_that_it_does_not_wait_for():
    output = output_of(RACE.replace(", eventually=(decided,)", ""))
    assert "The timer Alarm of p is still running. To see it fire, write a story" in output


@pytest.mark.parametrize(
    ("senders_for_b", "caption"),
    [
        ("pq", "a and b receive Offer(color=red) from p, and receive Offer(color=blue) from q."),
        (
            "qp",
            "a receives Offer(color=red) from p, then Offer(color=blue) from q. "
            "b receives Offer(color=blue) from q, then Offer(color=red) from p.",
        ),
    ],
)
def test_receivers_share_a_sentence_only_if_they_get_the_messages_in_the_same_order(senders_for_b, caption):
    deliveries = ["deliver p -> a Offer", "deliver q -> a Offer"]
    deliveries += [f"deliver {sender} -> b Offer" for sender in senders_for_b]
    Path("story.txt").write_text("\n".join(["title: Race", "protocol: race.py", "", *deliveries]), "utf-8")
    assert caption in output_of(RACE, "story.txt", "--rounds")
