"""The stories of earlier releases still play as they did, whatever has happened to today's stories."""

import pytest

import consensus_lab
from consensus_lab.board.deck import deck_of
from consensus_lab.board.stills import still_of
from consensus_lab.kernel.cast import cast_words
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import translated
from consensus_lab.migrations.archives import stories_in
from consensus_lab.plugins.catalogue import NoScenario, protocol, scenario_path, settings_of
from consensus_lab.scenarios.released_stories import released_board, released_scenario
from consensus_lab.scenarios.releases import ARCHIVES, archive_of, defaults_in
from consensus_lab.sim.reading import read_choice
from tests.project.released.history import LAST_RELEASE, releases_since
from tests.project.released.story_archives import digest_of, surveyed

RELEASES = releases_since("0.4.0")
DIGESTS = {
    "0.4.0": "95410d8d20a1e187",
    "0.5.0": "8fb82a92ff0ce0e7",
    "0.6.0": "390fa6cbe91a5805",
    "0.7.0": "af121d8bddec31ea",
    "0.8.0": "f032deed9b94f73f",
    "0.9.0": "2264adcc08c0246d",
    "0.10.0": "942eb8fc77b2da8c",
    "0.11.0": "455bb92a3d208711",
    "0.12.0": "a4e7b988af02bdad",
    "0.13.0": "b7c2d806c1b4ef7a",
}
"""Of what each release says about its stories. `make release` adds an entry. Never change one."""


def test_every_earlier_release_with_lectures_has_an_archive():
    archived = {file.name.removesuffix(".json.gz") for file in ARCHIVES.glob("*.json.gz")}
    assert archived == set(RELEASES)


@pytest.mark.parametrize("release", RELEASES)
def test_an_archive_still_holds_what_the_release_once_said(release: str):
    assert digest_of(release) == DIGESTS.get(release)


@pytest.mark.soak(in_ci=["0.4.0"], covering="the archive on which the others build; digests guard them all")
@pytest.mark.parametrize("release", RELEASES)
def test_an_archive_holds_what_the_release_in_git_says(release: str):
    assert stories_in(release) == surveyed(stories_in(release)["commit"])


@pytest.mark.soak(
    in_ci=[
        *(f"{LAST_RELEASE}-{home}" for home in stories_in(LAST_RELEASE)["defaults"]),
        *(f"{release}-paxos" for release in RELEASES),
    ],
    covering="every story of the last release, and one subject of each earlier one",
)
@pytest.mark.parametrize(("release", "home"), [(it, home) for it in RELEASES for home in stories_in(it)["defaults"]])
def test_each_round_of_an_old_story_covers_the_steps_that_it_did(release: str, home: str):
    """If this fails, stored lectures and links have changed their meaning. Never write the archive again for it."""
    stories = {name: story for name, story in archive_of(release)["stories"].items() if name.startswith(f"{home}/")}
    assert stories
    for name, story in stories.items():
        scenario = released_scenario(name, release)
        performance = scenario.perform()
        assert performance.succeeded, (name, performance.failure)
        world = performance.start
        for line, step in zip(story["steps"], performance.trace, strict=True):
            # A message may have gained a field, so a line that differs can still mean the same step.
            assert line == str(step.choice) or read_choice(line, world, scenario.words) == step.choice, name
            world = step.world
        assert [list(one.numbers) for one in deck_of(performance).rounds] == story["rounds"], name
        if story["still"]:
            assert still_of(performance).events, name  # it raises if a pattern of the still matches nothing


@pytest.mark.parametrize("release", RELEASES)
def test_a_default_that_has_changed_is_listed_with_its_old_value(release: str):
    for home, old_defaults in archive_of(release)["defaults"].items():
        parameters = signature_of(protocol(home).cast).parameters
        today = dict(cast_words({word: parameter.default for word, parameter in parameters.items()}))
        restored = today | defaults_in(release, home)
        assert {word: restored[word] for word in old_defaults} == old_defaults, "see EARLIER_DEFAULTS"


def test_a_free_board_keeps_the_cast_that_its_name_meant():
    old = settings_of(released_board("three-phase-commit", "0.4.0").cast)
    newer = settings_of(released_board("three-phase-commit", "0.5.0").cast)
    assert (old["variant"], old["late_lock"]) == ("skeen", True)
    assert (newer["variant"], newer["late_lock"]) == ("termination", False)


def test_the_current_release_has_the_stories_of_today():
    assert released_scenario("paxos/duel", consensus_lab.__version__).path == scenario_path("paxos/duel")


def test_narration_that_has_been_rewritten_since_is_still_translated():
    with speaking("zh"):
        captions = released_scenario("voting/one-acceptor", "0.4.0").perform().captions
        sentences = [sentence for lines in captions.values() for sentence in lines]
        assert sentences
        assert [sentence for sentence in sentences if translated(sentence) == sentence] == []


def test_a_story_that_the_release_lacked_is_refused():
    with pytest.raises(NoScenario, match=r"no story 'raft/election' in release 0\.4\.0"):
        released_scenario("raft/election", "0.4.0")


@pytest.mark.parametrize("release", ["0.3.0", "99.0.0", "../stories/0.4.0", ""])
def test_an_unknown_release_is_refused(release: str):
    with pytest.raises(BadInput, match="does not have the stories of release"):
        released_scenario("paxos/duel", release)
