"""An import keeps all that either browser has done, in every field of a lesson's record."""

import json
import re
from random import Random

import pytest

from consensus_lab.course.steps.methods import with_method
from consensus_lab.site.sources import SOURCES
from tests.conftest import REPO
from tests.site.workbench.student import PING, SHIPPED
from tests.site.workbench.test_stored_work import NO_PYTHON, before_each_page

pytestmark = pytest.mark.long

PLAYER = SOURCES / "pages" / "player"
RELEASED = REPO / "tests" / "project" / "released"
EXERCISES = [exercise.name for exercise in PING.exercises]
STEPS = ("first", "second", "third")
IMPORT = """
  const [name, ours, theirs] = arguments, { storage, lesson } = ConsensusLab;
  const exported = { format: lesson.files.FORMAT, version: 1, lessons: { [name]: theirs }, pages: [] };
  const file = new File([JSON.stringify(exported)], "progress.json");
  localStorage.clear();
  storage.write(name, ours);
  window.outcome = null;
  const importing = lesson.importing.importFile(file, () => lesson.bench.engine.grader);
  importing.then(() => storage.read(name).record, String).then((record) => { window.outcome = record; });
"""
"""Stores a record and imports another one. `outcome` then has the stored record, or an error."""


# -- what it means to keep a field -------------------------------------------------------------------------------------
# Each function gets the field's value after the import, and its value on one side before.


def has_all(merged, own):
    return all(each in merged for each in own)


def is_at_least(merged, own):
    return merged >= own


def is_set(merged, own):
    """For a field that can have only one of the two values."""
    return bool(merged) or not own


def each_key(is_kept):
    return lambda merged, own: all(key in merged and is_kept(merged[key], value) for key, value in own.items())


def lost_fields(fields, merged, own):
    return [name for name, value in own.items() if name not in merged or not fields[name](merged[name], value)]


def has_reached(merged, own):
    return all(merged.get(name, {}).get("reached", 0) >= mark.get("reached", 0) for name, mark in own.items())


def is_checked_with_the_answers(merged, own):
    """`assert_keeps_answers` checks the texts, and test_importing.py the fields that describe them."""
    return merged is not None


STEP_FIELDS = {"part": is_set, "moves": has_all, "uncovered": is_at_least, "commands": is_at_least, "read": is_at_least}
RECORD_FIELDS = {
    **dict.fromkeys(("files", "edition", "known", "uses", "ancestors", "writes"), is_checked_with_the_answers),
    **dict.fromkeys(("version", "points", "at", "student"), is_set),
    "marks": has_reached,
    "earlier": has_all,
    "hints": each_key(is_at_least),
    "worth": each_key(is_set),
    "steps": each_key(lambda merged, own: not lost_fields(STEP_FIELDS, merged, own)),
}


def assert_keeps_answers(merged, own):
    texts = [merged["files"], *(version["files"] for version in merged["earlier"])]
    for answer in re.findall(r"return 'answer \d+'", own["files"]["exercise.py"]):
        assert any(answer in files["exercise.py"] for files in texts)
    if own["files"] == merged["files"]:
        assert own["marks"].keys() <= merged["marks"].keys()


# -- records -----------------------------------------------------------------------------------------------------------


def some_of(rng, entries):
    return {key: value for key, value in entries.items() if rng.random() < 0.6}


def random_step(rng):
    step = {
        "part": rng.choice(("story", "turn", "exercise")),
        "moves": rng.sample(("commit", "abort", "wait"), rng.randint(1, 2)),
        "uncovered": True,
        "commands": rng.randint(0, 4),
        "read": True,
    }
    assert step.keys() == STEP_FIELDS.keys()
    return some_of(rng, step)


def random_record(rng, edition, *, has_written):
    text = SHIPPED
    for exercise in rng.sample(PING.exercises, 2) if has_written else ():
        rule = f"def {exercise.rule}(self):\n    return 'answer {rng.randrange(10**6)}'\n"
        text = with_method(text, PING, exercise.name, rule)
    outdated_mark = {"passed": False, "earned": 0, "written": True, "stamp": 0}
    passed_version = {"why": "passed", "exercise": EXERCISES[0], "files": {"exercise.py": f"# {rng.random()}"}}
    required = {
        "version": 1,
        "edition": edition,
        "known": EXERCISES,
        "files": {"exercise.py": text},
        "marks": some_of(rng, {name: outdated_mark | {"reached": rng.randint(0, 3)} for name in EXERCISES}),
        "hints": some_of(rng, {name: rng.randint(1, 3) for name in EXERCISES}),
        "points": rng.choice((0, 9)),
        "earlier": [passed_version | {"time": rng.randrange(10**6)}],
        "writes": {"tab": 1} if has_written else {},
    }
    optional = {  # The records of older releases lack these.
        "steps": some_of(rng, {name: random_step(rng) for name in STEPS}),
        "worth": some_of(rng, {name: [3, 0] for name in EXERCISES}),
        "at": rng.choice(EXERCISES),
        "student": rng.choice(("Ada", "Lin")),
    }
    assert {*required, *optional, "uses", "ancestors"} == RECORD_FIELDS.keys()
    return required | some_of(rng, optional)


def released_records():
    """The records that earlier releases have stored or exported, each with the name of its lesson."""
    for sample in ("0.4.0/browser_progress.json", "0.12.0/consensus-lab-progress.json"):
        yield from json.loads((RELEASED / sample).read_bytes())["lessons"].items()
    yield "01_two_phase_commit", json.loads((RELEASED / "0.7.0/browser_work.json").read_bytes())


def assert_import_keeps_both(student, lesson, ours, theirs):
    student.browser.execute_script(IMPORT, lesson, ours, theirs)
    merged = student.until(lambda: student.browser.execute_script("return window.outcome"))
    assert isinstance(merged, dict), merged
    for side in (ours, theirs):
        assert lost_fields(RECORD_FIELDS, merged, side) == [], (side, merged)
        assert_keeps_answers(merged, side)


# -- the tests ---------------------------------------------------------------------------------------------------------


def test_every_field_that_a_script_stores_has_a_rule_for_imports():
    """A new field needs a rule in lesson/merging.js, a check in this file, and a value in its random records."""
    scripts = "\n".join(file.read_text("utf-8") for file in PLAYER.rglob("*.js") if file.name != "grader.js")
    fields = set(re.findall(r"\brecord\??\.(\w+)", scripts))
    for literal in re.findall(r"(?:Object\.assign\((?:\w+\.)*record, |\brecord = )\{(.*)", scripts):
        fields.update(keys_in(literal))
    for _, record in released_records():
        fields.update(record)
    step_fields = set(re.findall(r"(?:\b(?:card|this)\.progress|\.progressOf\(\w+\))\.(\w+)", scripts))
    for call in re.findall(r"\.note\((.*)", scripts):
        step_fields.update(*map(keys_in, call.split("{")[1:]))

    assert fields == fields_with_rules("RECORD_RULES") == RECORD_FIELDS.keys()
    assert step_fields == fields_with_rules("STEP_RULES") == STEP_FIELDS.keys()


def fields_with_rules(table):
    source = (PLAYER / "lesson" / "merging.js").read_text("utf-8")
    entries = source.partition(f"const {table} = {{")[2].partition("};")[0]
    return set(re.findall(r"^ *(\w+):", entries, re.MULTILINE))


def keys_in(literal):
    """The keys of a JavaScript object, given the text after its opening brace."""
    flat = re.sub(r"\{[^{}]*\}|\[[^\]]*\]|\([^()]*\)", "", literal).partition("}")[0]
    return re.findall(r"(?:^|,) *(\w+) *(?=[:,]|$)", flat)


def visit_ping(student):
    """Return the lesson's edition."""
    student.visit()
    return student.browser.execute_script("return ConsensusLab.lesson.bench.lesson.edition")


def test_an_import_keeps_what_either_side_has_in_every_field(student, first_seed, amount):
    """At most one side has written code here, so there is no need to start Python."""
    with before_each_page(student.browser, NO_PYTHON):
        edition = visit_ping(student)
    for seed in range(first_seed, first_seed + amount(24, soak=400)):
        rng = Random(seed)
        ours = random_record(rng, edition, has_written=seed % 3 == 0)
        theirs = random_record(rng, edition, has_written=seed % 3 == 1)
        assert_import_keeps_both(student, PING.name, ours, theirs)

    for lesson, released in released_records():
        glance = {"count-the-votes": {"part": "story"}, "in-doubt": {"moves": ["commit"]}}
        looked_at = released | {"marks": {}, "hints": {}, "earlier": [], "writes": {}, "steps": glance}
        assert_import_keeps_both(student, lesson, looked_at, released)


@pytest.mark.soak_only(ci_runs="test_an_import_keeps_what_either_side_has_in_every_field")
def test_all_fields_are_also_kept_if_both_sides_have_code(student, first_seed, tmp_path):
    edition = visit_ping(student)
    for seed in range(first_seed, first_seed + 20):
        rng = Random(seed)
        ours, theirs = (random_record(rng, edition, has_written=True) for _ in range(2))
        assert_import_keeps_both(student, PING.name, ours, theirs)

    # "Open" replaces the code on purpose, but nothing else.
    ours = random_record(rng, edition, has_written=True) | {"hints": dict.fromkeys(EXERCISES, 2)}
    theirs = random_record(rng, edition, has_written=True) | {"steps": {"fourth": {"moves": ["wait"]}}, "marks": {}}
    theirs["hints"] = {EXERCISES[0]: 1, EXERCISES[1]: 3}
    export = {"format": "consensus-lab-progress", "version": 1, "lessons": {PING.name: theirs}, "pages": []}
    (tmp_path / "progress.json").write_text(json.dumps(export))
    student.browser.execute_script("ConsensusLab.storage.write(...arguments)", PING.name, ours)
    student.menu("open")
    assert student.upload(tmp_path / "progress.json") == ""
    opened = student.browser.execute_script("return ConsensusLab.storage.read(arguments[0]).record", PING.name)
    assert [lost_fields(RECORD_FIELDS, opened, side) for side in (ours, theirs)] == [[], []]
