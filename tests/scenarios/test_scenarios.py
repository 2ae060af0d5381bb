"""Every scenario that is shipped is performed to its end, is the story that was committed, and replays to the same."""

from pathlib import Path

import pytest

from consensus_lab.kernel import invariant
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import make_cast, protocols, scenario_files, scenario_path
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.scenarios.scenario import Performance, Scenario, load_scenario
from consensus_lab.scenarios.script_runner import Stage
from tests.conftest import REPO
from tests.scenarios.varied_stories import VARIED_STORIES

STORIES = REPO / "tests" / "scenarios" / "stories"
NAMES = tuple(scenario_files())


@pytest.fixture(scope="module", params=NAMES)
def performance(request: pytest.FixtureRequest) -> Performance:
    return load_scenario(request.param).perform()


def story(performance: Performance) -> Path:
    return STORIES / f"{performance.scenario.name.replace('/', '__')}.txt"


def test_a_shipped_scenario_is_performed_with_success(performance: Performance):
    assert performance.failure is None
    assert performance.unexpected == ()
    assert performance.succeeded
    assert performance.trace


def test_a_shipped_scenario_is_the_story_that_was_committed(performance: Performance, golden):
    golden(story(performance), performance.text())


def test_every_recorded_story_has_its_scenario():
    assert {path.stem for path in STORIES.glob("*.txt")} == {name.replace("/", "__") for name in NAMES}


def test_every_shipped_scenario_has_a_summary(performance: Performance):
    scenario = performance.scenario
    assert scenario.title
    assert scenario.summary
    assert performance.captions, "narrated"
    assert all(sentence.strip() for sentences in performance.captions.values() for sentence in sentences)


@pytest.mark.soak(in_ci=VARIED_STORIES, covering="each protocol and each kind of script")
def test_a_performance_written_as_a_trace_replays_to_the_same_text(performance: Performance, tmp_path: Path):
    file = tmp_path / "story.trace"
    file.write_text(performance.text(), encoding="utf-8")
    record, cast = load_trace(file)
    replayed = replay(record, cast)
    assert (replayed.diverged, replayed.changed) == (None, None)
    assert replayed.trace.text(record.header, record.captions) == performance.text()


@pytest.mark.soak(in_ci=VARIED_STORIES, covering="each protocol and each kind of script")
def test_a_performance_is_the_same_each_time(performance: Performance):
    assert load_scenario(performance.scenario.name).perform().text() == performance.text()


def test_every_protocol_of_the_course_that_is_here_has_scenarios():
    assert {name.partition("/")[0] for name in NAMES} == set(protocols()), "write stories/01_NAME.txt in its folder"


@pytest.mark.parametrize("name", protocols())
def test_every_cast_states_what_should_come_to_pass(name: str) -> None:
    assert make_cast(name, ()).eventually, f"give the Cast of {name} its goals, as eventually=(...)"


# -- two forms, one meaning -------------------------------------------------------------------------------------------

AS_TEXT = """title: Both forms
protocol: two-phase-commit
cast: participants=2, unwilling=p2
seed: 5
conditions: slow=p1*3
summary: One story told twice.

> It begins.
submit coordinator Begin
deliver coordinator -> p1 VoteRequest  # by name alone
run 2
run until coordinator decided Abort(T1)
> It ends.
run for 1 s
run
expect quiet
expect p1 decided Abort(T1)
"""

AS_PYTHON = """
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.sim.conditions import Conditions


@scenario(
    "Both forms",
    cast(participants=2, unwilling=("p2",)),
    summary="One story told twice.",
    seed=5,
    conditions=Conditions(slow={"p1": 3.0}),
)
def both(stage):
    stage.say("It begins.")
    stage.take("submit coordinator Begin")
    stage.take("deliver coordinator -> p1 VoteRequest")
    stage.run(steps=2)
    stage.run(until="coordinator decided Abort(T1)")
    stage.say("It ends.")
    stage.run(seconds=1)
    stage.run()
    stage.expect("quiet")
    stage.expect("p1 decided Abort(T1)")
"""


def written(folder: Path, name: str, text: str) -> Scenario:
    (folder / name).write_text(text, encoding="utf-8")
    return load_scenario(str(folder / name))


def test_text_and_python_forms_give_equal_results(tmp_path: Path):
    text, python = written(tmp_path, "01_both.txt", AS_TEXT), written(tmp_path, "01_both.py", AS_PYTHON)
    assert text.perform().succeeded
    assert text.perform().text() == python.perform().text()
    for name in ("title", "summary", "seed", "conditions", "name"):
        assert getattr(text, name) == getattr(python, name)


def test_another_seed_is_another_performance(tmp_path: Path):
    scenario = written(tmp_path, "01_both.txt", AS_TEXT)
    assert scenario.perform(seed=6).text() != scenario.perform().text()
    assert scenario.perform(seed=5).text() == scenario.perform().text()


# -- what goes wrong on the way ---------------------------------------------------------------------------------------


def test_a_failure_names_file_and_line_and_keeps_the_steps_so_far(tmp_path: Path):
    text = written(tmp_path, "broken.txt", AS_TEXT.replace("expect quiet", "expect p1 decided Commit(T1)")).perform()
    assert not text.succeeded
    path = tmp_path / "broken.txt"
    assert text.failure == f"{path}, line 16: expected p1 decided Commit(T1), but p1 is up and decided Abort(T1)"
    assert text.trace, "what was played until then is there to be looked at"
    python = written(tmp_path, "broken.py", AS_PYTHON.replace('expect("quiet")', 'take("juggle")')).perform()
    assert python.failure is not None
    line = AS_PYTHON.splitlines().index('    stage.expect("quiet")') + 1
    assert python.failure.startswith(f"{tmp_path / 'broken.py'}, line {line}: cannot read 'juggle'")


@invariant("NEVER", "nobody ever decides")
def nobody_decides(view):
    return f"{view.decisions[0].node} did" if view.decisions else None


def test_a_violation_is_kept_with_its_first_step_and_fails_the_scenario_unless_it_is_announced():
    def commits(stage: Stage) -> None:
        stage.take("submit coordinator Begin")
        stage.run()

    def announced(stage: Stage) -> None:
        commits(stage)
        stage.expect("violated NEVER")

    strict = cast(1).claiming(nobody_decides)
    silent, declared = Scenario("t", strict, commits).perform(), Scenario("t", strict, announced).perform()
    assert (silent.succeeded, declared.succeeded) == (False, True)
    [(index, violation)] = silent.violations
    assert silent.trace[index].world.decisions
    assert not silent.trace[index - 1].world.decisions
    assert str(violation) == "coordinator did. This violates NEVER (nobody ever decides)."
    assert f"# {violation}\n" in silent.text()


def test_a_rule_that_raises_ends_the_performance_with_a_sentence(tmp_path: Path):
    (tmp_path / "mine.py").write_text(
        "from consensus_lab.protocols.two_phase_commit.participant import Participant\n"
        "class Mine(Participant):\n"
        "    def vote(self, request, ctx):\n"
        "        raise NotImplementedError('what must be on disk first?')\n",
        encoding="utf-8",
    )
    story = AS_TEXT.replace("unwilling=p2", f"participant={tmp_path / 'mine.py'}:Mine")
    played = written(tmp_path, "mine.txt", story).perform()
    assert played.failure is not None
    sentence = "line 10: p1's rule vote raised NotImplementedError on VoteRequest(T1): what must be on disk first?"
    assert sentence in played.failure


# -- finding one ------------------------------------------------------------------------------------------------------


@pytest.mark.long
def test_a_scenario_is_found_by_its_name_and_by_its_file():
    for name, path in scenario_files().items():
        assert scenario_path(name) == path == scenario_path(str(path))
        assert load_scenario(str(path)).name == name


@pytest.mark.parametrize(
    ("name", "says"),
    [
        (
            "two-phase-commit/comits",
            "there is no story 'two-phase-commit/comits', nor a file of that name; did you ",
        ),
        ("comits", "or two-phase-commit/commits"),
        ("two-phase-comit", "did you mean two-phase-commit or "),
        ("zzz", "nor a file of that name; 'consensus-lab scenarios' lists them"),
        ("ping/nope", "nor a file of that name; there are ping/answered"),
        ("paxos/figure-8", "did you mean raft/figure-8?"),
        ("zab/zzz", "nor a file of that name; 'consensus-lab scenarios zab' lists them"),
        ("zab", "zab is a protocol with many stories, such as zab/normal: 'consensus-lab scenarios zab' lists them"),
        ("nowhere/story.txt", "there is no story 'nowhere/story.txt', nor a file of that name"),
        ("", "there is no story ''"),
    ],
)
def test_an_unknown_scenario_is_refused_with_a_list(name: str, says: str):
    with pytest.raises(BadInput) as refused:
        load_scenario(name)
    assert says in str(refused.value)


@pytest.mark.parametrize("ending", ["", ".md"])
def test_another_file_is_refused_with_the_names_of_scenario_files(tmp_path: Path, ending: str):
    file = tmp_path / f"story{ending}"
    file.write_text(AS_TEXT, encoding="utf-8")
    with pytest.raises(BadInput, match=r"neither a story nor a recorded trace; .* ends in \.txt or \.py"):
        load_scenario(str(file))


def test_a_folder_is_refused_with_a_file_in_it(tmp_path: Path):
    with pytest.raises(BadInput, match=r"is a folder: it has no \.py or \.txt file to run"):
        load_scenario(str(tmp_path))
    for name in ("a_story.txt", f"{tmp_path.name}.py"):
        (tmp_path / name).write_text(AS_TEXT, encoding="utf-8")
        with pytest.raises(BadInput, match=f"is a folder: name a file in it, such as .*{name}"):
            load_scenario(str(tmp_path))


def test_traces_and_scenarios_are_distinguished(tmp_path: Path):
    trace = tmp_path / "a.trace"
    trace.write_text("consensus-lab trace 1\n", encoding="utf-8")
    with pytest.raises(BadInput, match=r"a\.trace is a trace: 'consensus-lab replay' follows it"):
        load_scenario(str(trace))


@pytest.mark.parametrize(
    ("code", "says"),
    [
        ("x = 1\n", "must define one scenario with @scenario(title, cast), and defines 0"),
        ("class Mine: ...\n", "and defines 0; to check a class of it, name it: "),
        ("def broken(:\n", "broken.py, line 1: SyntaxError"),
        ("x = 1\nimport nothing_of_that_name\n", "broken.py, line 2: ModuleNotFoundError"),
        (AS_PYTHON + AS_PYTHON.replace("def both", "def again"), "and defines 2"),
        (
            "from consensus_lab.protocols.two_phase_commit import cast\ncast(0)\n",
            "line 2: ValueError: participants must",
        ),
    ],
)
def test_a_python_file_that_is_no_scenario_is_refused_with_file_and_reason(tmp_path: Path, code: str, says: str):
    with pytest.raises(BadInput) as refused:
        written(tmp_path, "broken.py", code)
    assert str(tmp_path / "broken.py") in str(refused.value)
    assert says in str(refused.value)
