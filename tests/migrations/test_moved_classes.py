"""A stored run finds its classes, wherever they have moved."""

import subprocess
import sys

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.migrations import moved_classes, recipes
from consensus_lab.migrations.moved_classes import RENAMED, moved_definition
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.user_code.user_modules import _look_up, load_class
from tests.migrations.lists import listed, unpacked


@pytest.mark.long
def test_every_class_that_a_stored_run_may_name_is_found():
    """If this fails after a move, or because of a new namesake, add a row to RENAMED in moved_classes.py."""
    lost = [f"{module}:{name}" for module, name in listed("stored_classes.txt") if not _look_up(f"{module}:{name}")[2]]
    assert lost == []


@pytest.mark.parametrize("reference", RENAMED)
def test_a_renamed_class_is_found(reference):
    assert load_class(f"consensus_lab.{reference}").__name__ == RENAMED[reference].partition(":")[2]


def test_a_class_is_found_anywhere_in_its_subject_but_not_in_another():
    assert load_class("consensus_lab.protocols.paxos.roles.old:Acceptor") is Acceptor
    for reference in ("protocols.raft.old:Acceptor", "nowhere:Acceptor", ":Acceptor", "protocols.paxos.old:"):
        with pytest.raises(BadInput, match="names none"):
            load_class(f"consensus_lab.{reference}")


def test_two_namesakes_that_fit_equally_well_are_not_guessed_between(monkeypatch):
    places = {"Acceptor": ["protocols.paxos.acceptor", "protocols.paxos.foresight"]}
    monkeypatch.setattr(moved_classes, "_definitions_in", lambda subject: places)
    assert moved_definition("consensus_lab.protocols.paxos.old", "Acceptor") is None
    assert moved_definition("consensus_lab.paxos.acceptor", "Acceptor") is Acceptor


@pytest.mark.parametrize("old_recipe", [recipes.OneRoundBarrier, recipes.OneListingQueue])
def test_an_old_recipe_overrides_only_methods_that_todays_recipe_has(old_recipe):
    """After a rename in today's recipe, the old method would never run."""
    methods = [name for name, member in vars(old_recipe).items() if callable(member) and not name.startswith("__")]
    assert methods
    assert [name for name in methods if not hasattr(old_recipe.__base__, name)] == []


@pytest.mark.long
@pytest.mark.parametrize("lesson", ["17_raft", "07_znodes", "12_locks"])
def test_a_run_on_a_learners_rules_opens_as_a_trace_and_as_a_test(lesson, tmp_path):
    """0.12.0 has saved these runs, which name their classes through my_rules.py and my_lock.py."""
    folder = unpacked("saved_runs.tar.xz", lesson, tmp_path)
    (trace,) = folder.glob("*.trace")
    replayed = replay(*load_trace(trace))
    assert (replayed.diverged, replayed.changed, len(replayed.trace)) == (None, None, 25)
    done = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=folder, capture_output=True, text=True)
    assert "1 passed" in done.stdout, done.stdout
