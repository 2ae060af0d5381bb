"""What was on a lost disk stays true in a search and in the fuzzer, and a verdict says if it has not been read."""

import pytest
from click.testing import CliRunner

from consensus_lab.check import explore
from consensus_lab.check.claims import Always
from consensus_lab.cli import main
from consensus_lab.kernel import ever_written, invariant
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import in_clauses
from consensus_lab.plugins.descriptor import descriptor
from consensus_lab.protocols import voting

LOSING_A_DISK = {"crashes": 1, "wipes": 1, "timeouts": 0}
OPTIONS = "--crashes 1 --wipes 1 --timeouts 0"


@pytest.fixture
def command(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return lambda line: CliRunner().invoke(main, line.split())


def one_vote(read):
    @invariant("ONE VOTE", "an acceptor votes for one value")
    def check(view):
        return "a1 has voted twice" if len({vote.value for vote in read(view, "a1")}) > 1 else None

    return check


def todays_disk(view, node):
    return view.journal(node)


@pytest.mark.parametrize("more", ["", "--symmetry", "--order depth"])
def test_two_values_are_chosen_although_no_disks_show_both(command, more):
    result = command(f"check voting {OPTIONS} {more}")
    assert result.exit_code == 1
    assert "This violates Agreement" in " ".join(result.output.split())


def test_an_invariant_that_reads_all_that_was_written_is_violated():
    verdict = explore(voting.cast(), **LOSING_A_DISK).judge(Always((one_vote(ever_written),)))
    assert verdict.story
    assert not verdict.todays_disks


@pytest.mark.parametrize("reduced", [lambda search: search, lambda search: search.depth_first()])
def test_a_proof_of_an_invariant_that_reads_only_todays_disk_says_so(reduced):
    verdict = reduced(explore(voting.cast(), **LOSING_A_DISK)).always(one_vote(todays_disk))
    assert verdict.headline == "proved within this bound; for ONE VOTE, this covers only today's disks"
    assert "disks:    ONE VOTE read nothing of a lost disk" in str(verdict)
    with speaking("zh"):
        assert "这只涵盖现有的磁盘" in in_clauses(verdict.headline)


def test_without_a_lost_disk_the_proof_needs_no_such_words():
    verdict = explore(voting.cast(), crashes=1, timeouts=0).always(one_vote(todays_disk))
    assert verdict.headline == "proved within this bound"


def test_a_new_protocol_remembers_a_vote_on_a_lost_disk(command):
    command("new protocol mine")
    result = command("check mine/mine.py --crashes 1 --wipes 1")
    assert result.exit_code == 1
    assert "This violates ONE VOTE" in " ".join(result.output.split())


@pytest.mark.long
@pytest.mark.parametrize(("name", "harm"), [("ping", "SUCCESS"), ("paxos", "Agreement"), ("multi-paxos", "Agreement")])
def test_the_suggested_search_with_a_lost_disk_leads_to_the_harm(command, name, harm):
    (suggested,) = [each for each in descriptor(name).checks if "--wipes" in each.options]
    cast = f"--cast {suggested.cast}" if suggested.cast else ""
    result = command(f"check {name} {cast} {suggested.options}")
    assert f"This violates {harm}" in " ".join(result.output.split())


@pytest.mark.parametrize(
    ("options", "reason"),
    [("--invariants Agrement", "Agreement"), ("--invariants Agreement --blocked", "cannot be combined")],
)
def test_a_wrong_choice_of_invariants_is_refused(command, options, reason):
    result = command(f"check voting {options}")
    assert result.exit_code == 2
    assert reason in result.output


def test_the_fuzzer_loses_a_disk_only_when_asked(command):
    result = command("fuzz paxos/lost-disk --faults wipe,crash")
    assert result.exit_code == 1
    assert "This violates Agreement" in " ".join(result.output.split())
    assert "This run loses a disk." in result.output
    assert command("fuzz paxos --seeds 30").exit_code == 0


@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.long)])
def test_the_fuzzer_names_an_invariant_that_reads_only_todays_disks(command, tmp_path, workers):
    command("new protocol mine")
    file = tmp_path / "mine" / "mine.py"
    text = file.read_text("utf-8").replace("ever_written(view, server)", "view.journal(server)")
    file.write_text(text.replace("(one_leader, one_vote)", "(one_vote,)"), "utf-8")
    result = command(f"fuzz mine/mine.py --faults wipe --seeds 100 --workers {workers}")
    assert "disks:    ONE VOTE read nothing of a lost disk" in result.output


@pytest.mark.parametrize("options", ["", "--invariants Agreement --states 1000"], ids=["a symptom", "unfinished"])
def test_a_search_that_misses_the_harm_suggests_one_that_still_loses_a_disk(command, options):
    output = command(f"check paxos --crashes 1 --wipes 1 {options}").output
    assert "--cast learners=1 --timeouts 0 --crashes 1 --wipes 1 --invariants Agreement" in output
    assert "default bound" not in output
