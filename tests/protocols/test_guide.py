"""A package made of the guide's own files gets all that a protocol of the course has."""

import json
import shutil
import subprocess
import sys
import tarfile
from io import BytesIO

import pytest
from click.testing import CliRunner

from consensus_lab.board.deck import deck_of
from consensus_lab.board.lectures import lecture_files
from consensus_lab.cli import main
from consensus_lab.cli.scenarios import refuse_unknown_names
from consensus_lab.installation import offered
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.catalogue import protocols
from consensus_lab.plugins.chapters import chapters
from consensus_lab.plugins.descriptor import descriptor
from consensus_lab.scenarios.free.boards import anew, free_board, variants
from consensus_lab.scenarios.free.experiments import carry_out, typed
from consensus_lab.scenarios.free.typed import requests_for
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.site import laboratory
from consensus_lab.site.figures import playground
from consensus_lab.tui.board.start import StartPage
from consensus_lab.tui.comparison import partners
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.screens.catalogue import Catalogue
from consensus_lab.tui.titles import title_of
from tests.board.test_after_faults import free, scenes
from tests.conftest import REPO
from tests.language.sentences.test_terms import faults
from tests.project.released.test_public_api import private_imports
from tests.protocols import guide

pytestmark = pytest.mark.long

NAME, STORY = "primary-backup", "primary-backup/primary-crashes"


@pytest.fixture(scope="module")
def target(tmp_path_factory):
    """The folder into which pip has installed the package."""
    source, folder = tmp_path_factory.mktemp("source"), tmp_path_factory.mktemp("target")
    guide.write(source)
    options = ["--quiet", "--no-deps", "--no-index", "--no-build-isolation", "--target", str(folder)]
    subprocess.run([sys.executable, "-m", "pip", "install", *options, str(source)], check=True, timeout=120)
    return folder


@pytest.fixture
def installed(target, tmp_path, monkeypatch):
    folder = shutil.copytree(target, tmp_path / "site-packages")
    monkeypatch.syspath_prepend(folder)
    monkeypatch.chdir(tmp_path)
    offered.cache_clear()
    yield folder / "primary_backup"
    offered.cache_clear()
    for name in [name for name in sys.modules if name.startswith("primary_backup")]:
        del sys.modules[name]


def invoke(line, code=0):
    done = CliRunner().invoke(main, line.split(), catch_exceptions=False)
    assert done.exit_code == code, done.output
    return done.output


def test_it_imports_only_public_names():
    assert len(guide.FILES) > 10
    assert list(private_imports("".join(guide.FILES.values()))) == []


def test_every_command_of_the_guide_succeeds_with_it(installed, tmp_path):
    guide.write(tmp_path)
    printed = {}
    for line, code in guide.COMMANDS.items():
        output = invoke(line, code)
        printed.setdefault(line.split()[0], output)
        assert code == 0 or "DURABLE" in output or "FINISHED" in output, line
        assert "abd.py" not in line or "linearizable" in output.lower(), line
    assert STORY in printed["scenarios"]
    assert "Now red is on every disk." in printed["run"]
    assert "proved" in printed["check"]
    assert "FINISHED" in printed["fuzz"]
    assert " ".join(printed["contrast"].splitlines()[-1].split()) == "primary-backup primary, b1, b2 – – – 6 3 3"
    assert "Which backups have the value now?" in (tmp_path / "problems" / "sheets" / "sheet.md").read_text("utf-8")
    assert "Free board: Primary and backups" in printed["play"]


def test_its_first_three_steps_are_enough(installed):
    shutil.rmtree(installed)
    guide.write(installed.parent, guide.REQUIRED_FILES)
    assert STORY in invoke(f"scenarios {NAME}")
    assert "Now red is on every disk." in invoke(f"run {STORY} --rounds")
    assert "proved" in invoke(f"check {NAME} --crashes 1")


def test_its_register_is_refuted_if_clients_store_nothing(tmp_path, monkeypatch):
    """This shows that the history of clients of one's own is judged."""
    monkeypatch.chdir(tmp_path)
    right = "            self.ask(Store(self.number, self.newest), ctx)\n"
    assert right in guide.FILES["abd.py"]
    wrong = "            self.ask(Store(self.number, NOTHING), ctx)\n"
    (tmp_path / "abd.py").write_text(guide.FILES["abd.py"].replace(right, wrong), "utf-8")
    assert "LINEARIZABLE" in invoke("fuzz abd.py --seeds 20 --workers 1", code=1)


def test_it_is_on_the_start_page_in_its_place_before_it_is_imported(installed):
    assert list(chapters())[:3] == ["Why distribution is hard", "Primary and backups", "Two-phase commit"]
    assert {STORY, NAME, "lecture/primary-backup"} <= {*StartPage().stories}
    assert "primary_backup" not in sys.modules
    assert Catalogue("").matches("passive")[0][1] == STORY
    assert f'<option value="{NAME}">Primary and backups' in playground("ping")


def test_it_speaks_chinese_where_its_catalogue_does(installed):
    with speaking("zh"):
        assert title_of(STORY) == "还没收齐确认就崩溃了"
        assert lecture_files()["lecture/primary-backup"].parent.name == "en"
    assert [fault for line in guide.FILES["primary_backup/teaching/zh.po"].splitlines() for fault in faults(line)] == []


def has_its_free_board(target):
    board = free_board(target, nodes=3)
    assert (board.title, len(board.cast.addresses)) == ("Primary and backups", 4)
    assert variants(board.cast) == ["replicas=1", "replicas=2"]
    start = board.perform().start
    *_, steps = carry_out(typed("write pizza", "primary", start, []), start, [])
    assert str(steps[0].choice) == "submit primary Write(pizza)"
    assert not steps[0].world.requests
    assert list(map(str, requests_for(start, [], [], board.words))) == ["submit primary Write(green)"]


def test_it_has_a_free_board_that_takes_typed_requests(installed):
    has_its_free_board(NAME)
    assert anew(load_scenario(STORY).cast).cast.requests


def test_its_story_has_its_board_and_can_be_seen_beside_another_protocol(installed):
    deck = deck_of(load_scenario(STORY).perform())
    assert {chip.text for chip in deck.slide(deck.last).scene.board.body.cells.values()} == {"red"}
    session = open_session(STORY)
    comparison = dict(partners(session))["paxos: Nothing fails"]()
    assert (comparison.left.name, comparison.right.name) == (NAME, "paxos")


def test_a_students_class_plays_in_it(installed, tmp_path):
    (tmp_path / "mine.py").write_text(
        "from primary_backup.teaching.wrong_variants import Forgetful\n\nclass Mine(Forgetful):\n    pass\n", "utf-8"
    )
    assert cast_of("mine.py:Mine").protocol == NAME
    assert "DURABLE" in invoke("check mine.py:Mine", code=1)
    assert "DURABLE" in invoke("contrast nothing-fails mine.py:Mine", code=1)


TAUGHT = {"board": ["simulator"], "exercises/requirements": ["grader"], "widgets": []}
"""The archives that have each of these modules."""
IN_THE_BROWSER = """
import json, sys
sys.path.insert(0, ".")
from consensus_lab.site.browser.questions import answer
def ask(what, **question):
    return json.loads(answer(json.dumps({"ask": what, "figure": "f", **question}), lambda progress: None))
def verdict(story, rule, old, new):
    ask("open", story=story, taken=None)
    told = ask("open", story=story, taken=[], edits={rule: ask("source", rule=rule).replace(old, new)})
    return ask("search", run=told["run"], place={"round": 0}, bound={})
print(json.dumps([
    verdict("primary-backup/primary-crashes", "Backup.copy", "ctx.force", "ctx.append"),
    verdict("primary-backup", "Primary.count", "self.have_it == self.backups", "self.have_it >= self.backups"),
    ask("practise", about={"chapter": "primary-backup", "number": 0, "seed": "1", "script": ""}),
]))
"""


@pytest.mark.soak_only(ci_runs="test_every_command_of_the_guide_succeeds_with_it")
def test_the_sites_python_has_it_and_judges_edits_of_its_rules(installed, tmp_path):
    """Only the standard library is there besides the archive, as in the browser."""
    guide.write(installed / "teaching", {"exercises/requirements.py": "", "widgets.py": ""})
    parts = dict(laboratory._own_parts([]))
    holders = {name: [part for part in parts if f"primary_backup/teaching/{name}.py" in parts[part]] for name in TAUGHT}
    assert holders == TAUGHT
    with tarfile.open(fileobj=BytesIO(laboratory.archive(parts["simulator"]))) as packed:
        for member in packed:
            (file := tmp_path / "browser" / member.name).parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(packed.extractfile(member).read())
    command = [sys.executable, "-I", "-S", "-c", IN_THE_BROWSER]
    done = subprocess.run(command, cwd=tmp_path / "browser", capture_output=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr.decode()
    wrong, right, problem = json.loads(done.stdout)
    assert (wrong.get("ruling"), right.get("ruling")) == ("falsified", "proved"), (wrong, right)
    assert problem["title"] == "Which backups still have the value?"
    assert "主备复制" in laboratory.sentences_in("zh").values()


def test_a_users_file_gets_what_the_descriptor_beside_it_declares(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for file in (REPO / "tests/project/released/0.5.0/package/primary_backup").glob("*.*"):  # it has all in one folder
        plain = file.read_text("utf-8").replace("from . import messages", "import messages")
        plain = plain.replace("from . ", "from mine ").replace("from .", "from ")
        plain = plain.replace('Run("primary-backup"', 'Run("mine.py"')
        (tmp_path / file.name.replace("__init__", "mine")).write_text(plain, "utf-8")
    has_its_free_board("mine.py")
    invoke("scenarios mine.py")
    assert invoke("contrast nothing-fails mine.py").split()[-3:] == ["6", "3", "3"]
    assert "who-has-a-copy" in invoke("problems mine.py --list")
    invoke("problems mine.py")
    (tmp_path / "protocol.toml").write_text('name = "primary-backup"\nof_one_run = ["replica"]', "utf-8")
    assert "there is no parameter 'replica'" in invoke("scenarios mine.py", code=2)


@pytest.mark.parametrize(
    ("old", "new", "sentence"),
    [
        ("title =", "titel =", "there is no key titel; did you mean title?"),
        ("order = 45", 'order = "45"', "order must be a whole number, not '45'"),
        ('name = "primary-backup"', "", "the key name is missing"),
        ('name = "primary-backup"', 'name = "backup"', "its name must be 'primary-backup'"),
        ('["1", "2"]', "[1, 2]", "settings.replicas must be a text, not 1"),
        ("bound = {", "bounds = {", "the key edits.proof.bound is missing"),
        (', "Write({0})"]', "]", "typed.write pizza must be a list of 2"),
        ("(?:write )?", "(write )?", "must have one group for each VALUE, WORD and NUMBER"),
        ("(?:write )?", "(?:write ", "is not a regular expression"),
        ("Write({0})", "Write({1})", "has a placeholder that its pattern does not fill"),
        ("[edits]", "[edits", "line 22"),
    ],
)
def test_a_wrong_descriptor_is_refused_by_name_and_stops_nothing_else(installed, old, new, sentence):
    file = installed / "protocol.toml"
    file.write_text(file.read_text("utf-8").replace(old, new), "utf-8")
    assert sentence in invoke(f"scenarios {NAME}", code=2)
    assert NAME not in StartPage().stories
    assert "paxos/duel" in invoke("scenarios paxos")


WRONG_NAMES = [
    ('["primary-crashes"]', '["primary-crash"]', f"key_stories: there is no story '{STORY[:-2]}'; did you mean"),
    ("order =", 'pairs = [["primary-crashes", "paxos/dual"]]\norder =', "did you mean paxos/duel"),
    ("order =", 'pairs = [["primary-crashes"]]\norder =', "pairs must be a list of 2"),
    ("[settings]", '[topics]\ncopy = ["lost"]\n[settings]', f"topics: there is no story '{NAME}/lost'"),
    ("order =", 'rivals = ["raxos"]\norder =', "rivals: there is no protocol 'raxos'; did you mean paxos"),
    ("order =", 'of_one_run = ["replica"]\norder =', "of_one_run: there is no parameter 'replica'; did you mean"),
    ("order =", 'of_one_size = ["size"]\norder =', "of_one_size: there is no parameter 'size'; there are backup"),
    ("order =", 'rules = ["variants"]\norder =', "rules: there is no parameter 'variants'"),
    ("events =", 'without = ["clients"]\nevents =', "edits.without: there is no parameter 'clients'"),
    ("replicas = [", "replica = [", "settings: the cast of primary-backup takes replicas, primary, backup"),
    ('["1", "2"]', '["1", "two"]', "settings: replicas must be a whole number"),
    ("order =", 'cast = "replicas"\norder =', "cast: a cast's parameter is written NAME=VALUE"),
    ("[typed]", '[boards.big]\ntitle = "Big"\ncast = "nodes=5"\n[typed]', "boards: the cast of"),
    ("events =", 'random = ["nodes=5"]\nevents =', "edits.random: the cast of"),
    ("{ bound", '{ cast = "nodes=5", bound', "edits.proof: the cast of"),
    ("losses =", "loses =", "edits.proof: there is no bound 'loses'; did you mean losses"),
    ("[typed]", '[when."replica=1"]\nfixed_size = true\n[typed]', "when: the cast of"),
    ("[typed]", '[when."replicas=1"]\nrivals = ["x"]\n[typed]', "when.replicas=1.rivals: there is no protocol"),
    ("Write({0})", "Wrote({0})", "typed: there is no message 'Wrote'; did you mean Write"),
    ("Write(green)", "Wrote(green)", "requests: there is no message 'Wrote'"),
    ("primary = [", "primay = [", "requests: there is no role or node 'primay'; did you mean primary"),
    (":PLAYER", ":PLAYR", "the protocol.toml of primary-backup names 'teaching.player:PLAYR'"),
    (":who_has", ":who_had", "the protocol.toml of primary-backup names 'teaching.problems:who_had_a_copy'"),
    ("events =", 'planned_goals = ["invariants:done"]\nevents =', "names 'invariants:done'"),
    ("order =", 'history = ["teaching.player:PLAYER", "map"]\norder =', "history: there is no model 'map'"),
]


@pytest.mark.parametrize(("old", "new", "sentence"), WRONG_NAMES)
def test_a_name_in_a_descriptor_that_points_at_nothing_is_reported(installed, old, new, sentence):
    file = installed / "protocol.toml"
    file.write_text(file.read_text("utf-8").replace(old, new), "utf-8")
    printed = " ".join(invoke(f"scenarios {NAME}", code=2).split())
    assert sentence in printed
    assert str(file) in printed


@pytest.mark.soak(
    in_ci=[
        "did you mean paxos/duel",
        "rules: there is no parameter 'variants'",
        "boards: the cast of",
        "the protocol.toml of primary-backup names 'teaching.player:PLAYR'",
    ],
    covering="a wrong story, parameter, cast and reference to code",
)
@pytest.mark.parametrize(("old", "new"), [pytest.param(old, new, id=sentence) for old, new, sentence in WRONG_NAMES])
def test_such_a_name_does_not_stop_the_list_of_all_stories(installed, old, new):
    file = installed / "protocol.toml"
    file.write_text(file.read_text("utf-8").replace(old, new), "utf-8")
    assert "paxos/duel" in invoke("scenarios")


@pytest.mark.parametrize("name", protocols())
def test_every_name_in_the_descriptors_of_the_course_points_at_something(name):
    refuse_unknown_names(descriptor(name), name)


@pytest.mark.parametrize(
    ("module", "old", "new", "sentence"),
    [
        ("__init__", '"primary-backup",', '"backup",', "must name its Cast 'primary-backup', not 'backup'"),
        ("roles", "@dataclass\nclass Primary", "class Primary", "does each role have @dataclass?"),
    ],
)
def test_a_wrong_cast_is_refused_with_its_cause(installed, module, old, new, sentence):
    file = installed / f"{module}.py"
    file.write_text(file.read_text("utf-8").replace(old, new), "utf-8")
    assert sentence in invoke(f"run {STORY}", code=2)


def test_it_gets_the_whole_picture(installed):
    told = scenes(deck_of(load_scenario(STORY).perform()))
    primaries = [scene.cards[0].standing for scene in told]
    assert primaries[0].rank == "leader"
    assert [standing.tally is None for standing in primaries[:2]] == [True, True], "the story has not introduced it"
    assert primaries[-1].tally.counted == ("b1", "b2")
    said = [scene.bubble.text for scene in told if scene.bubble]
    assert said[:3] == ["Please save red.", "Keep a copy of red.", "I have a copy."]
    assert said[-1] == "Every backup has answered, so the value is safe."
    split = scenes(free(NAME, "partition b1 | primary b2"))[-1]
    assert [verdict.has_quorum for verdict in split.verdicts] == [False, False]


def test_its_timer_has_its_own_words(installed):
    """The board names a timer only when nothing is in flight, so a backup must fail to answer."""
    timers = [scene.timer for scene in scenes(free(NAME, "crash b1", 4))]
    assert any(timer.startswith("the wait for the backups at primary, in ") for timer in timers)


def test_a_player_that_cannot_be_loaded_stops_no_other_comparison(installed):
    (installed / "teaching" / "player.py").write_text("1 / 0", "utf-8")
    assert "'teaching.player:PLAYER', which cannot be loaded: division by zero" in invoke(f"contrast {NAME}", code=2)
    assert "zab: Nothing fails" in dict(partners(open_session("paxos/duel")))


def test_its_rules_may_stand_in_another_module_than_the_package(installed):
    (installed / "__init__.py").rename(installed / "rules.py")
    (installed / "__init__.py").touch()
    (installed / "teaching" / "board.py").rename(installed / "board.py")
    descriptor_text = guide.REQUIRED_FILES["primary_backup/protocol.toml"]
    (installed / "protocol.toml").write_text(f'module = "rules"\n{descriptor_text}', "utf-8")
    deck = deck_of(load_scenario(STORY).perform())
    assert {chip.text for chip in deck.slide(deck.last).scene.board.body.cells.values()} == {"red"}


def test_listing_imports_no_protocol():
    program = "import sys, consensus_lab.plugins.catalogue as c; c.scenario_files(); print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout.split()
    assert len(protocols()) >= 12
    assert [name for name in loaded if name.startswith(("consensus_lab.protocols.", "consensus_lab.zookeeper"))] == []
