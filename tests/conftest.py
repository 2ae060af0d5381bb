"""What every test may ask of the machine it runs on: the real programs, and the other Pythons."""

import gc
import os
import re
import shutil
import signal
import subprocess
import sysconfig
import tempfile
import uuid
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import cache
from itertools import chain, product, repeat
from pathlib import Path
from typing import NoReturn

import pytest

from tests.missing_tools import require_test_tools, stop_for_lack_of

try:
    from consensus_lab.grading.originals import AS_SHIPPED
    from consensus_lab.kernel.message import defaults_of
    from consensus_lab.kernel.notation import without_defaults
    from consensus_lab.sim.trace_files import Filing, filing
    from tests import kinds_of_tests
    from tests.language.sentences.untranslated import all_translated
except ModuleNotFoundError as error:
    stop_for_lack_of(error.name)

# Run in the background the suite may have to ignore Ctrl-C, and what is ignored here its children would ignore, too.
signal.signal(signal.SIGINT, signal.default_int_handler)

os.environ["CONSENSUS_LAB_LANG"] = "en"  # whatever the locale of this machine is
os.environ["CONSENSUS_LAB_MIRROR"] = "off"  # no test downloads from the real CDN, even if npm fails
# As in an activated environment, or the screens would show the path of each command.
os.environ["PATH"] = os.pathsep.join([sysconfig.get_path("scripts"), os.environ.get("PATH", os.defpath)])

# All tests of a process share the folder, because one that changes the environment cannot use tests/grading/warm.py.
SETTINGS = Path(tempfile.gettempdir(), f"consensus-lab-settings-{uuid.uuid4().hex}")
os.environ["WIN_PD_OVERRIDE_LOCAL_APPDATA" if os.name == "nt" else "XDG_CONFIG_HOME"] = str(SETTINGS)

REPO = Path(__file__).resolve().parents[1]
os.environ[AS_SHIPPED] = str(REPO / "lessons")  # Somebody may have answered there, which must not affect any test.
NUMBERED = ("3.14",)
VERSIONS = (*NUMBERED, "newest")
NEWEST = "CONSENSUS_LAB_NEWEST_PYTHON"
"""The variable with the path of the newest Python. `.ci/run` installs it, and sets this."""

HOW_TO_INSTALL = {
    "chromium": "apt install chromium",
    "chromedriver": "apt install chromium-driver",
    "git": "apt install git",
    "java": "apt install default-jre-headless",
    "javac": "apt install default-jdk-headless",
    "make": "apt install make",
    "node": "apt install nodejs",
    "npm": "apt install npm",
    "openssl": "apt install openssl",
    "tmux": "apt install tmux",
}


class FilingOutsideTheCheckout(Filing):
    """Most tests run at the top of the checkout, where .consensus-lab/ may have a student's own traces."""

    @property
    def path(self) -> Path:
        usual = super().path
        is_in_checkout = usual.absolute().parent == REPO / ".consensus-lab"
        return SETTINGS / usual if is_in_checkout else usual


filing.set(FilingOutsideTheCheckout())


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    pluginmanager.register(kinds_of_tests)
    pluginmanager.import_plugin("tests.leaks")
    if os.name == "nt":
        pluginmanager.import_plugin("tests.on_windows")
    parser.addoption("--record", action="store_true", help="write golden files anew; then read the diff before commit")


def pytest_configure(config: pytest.Config) -> None:
    """Parts of the suite also run in environments that lack the test tools, so only the whole suite asks for them."""
    selected = {Path(os.path.abspath(argument)) for argument in config.args}
    if selected & {REPO, REPO / "tests"}:
        require_test_tools()


@pytest.fixture(autouse=True)
def own_settings() -> Iterator[None]:
    """A lesson's name leads to the work that the settings remember, which must be neither yours nor another test's."""
    yield
    shutil.rmtree(SETTINGS / "consensus-lab", ignore_errors=True)


def pytest_unconfigure() -> None:
    shutil.rmtree(SETTINGS, ignore_errors=True)


@pytest.fixture
def has_chinese() -> Iterator[None]:
    """The test fails if it uses a sentence that has no Chinese translation, in whichever language it runs."""
    with all_translated():
        yield


@pytest.fixture
def traces(tmp_path: Path) -> Iterator[Path]:
    """The folder in which the traces of failures are kept, so that pytest cleans them up."""
    folder = tmp_path / ".consensus-lab"
    token = filing.set(Filing(folder))
    yield folder
    filing.reset(token)


@pytest.fixture(scope="module")
def few_objects() -> Iterator[None]:
    """Hides what earlier tests have left from the garbage collector, which would need seconds to look at all of it."""
    gc.freeze()
    yield
    gc.unfreeze()


@pytest.fixture(scope="session")
def golden(request: pytest.FixtureRequest) -> Callable[[Path, str], None]:
    """`golden(path, text)`: this text is what the file holds. With --record the file is written instead."""
    return lambda path, text: check_golden(path, text, record=request.config.getoption("--record"))


def check_golden(path: Path, text: str, *, record: bool) -> None:
    """Hold `text` against a golden file, or write it there. They must be equal but for fields with their defaults."""
    name = path.relative_to(REPO) if path.is_relative_to(REPO) else path
    if record:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode())
        return
    assert path.is_file(), f"there is no golden file {name}; pytest --record writes it"
    held = path.read_bytes().decode()
    text = as_recorded(text, held)
    assert text == held, f"{name} holds something else; if the new text is right, pytest --record writes it"


def as_recorded(text: str, held: str) -> str:
    """`text` with the line of `held` wherever the two differ only in fields that have their defaults.

    A text does not say which class a name means: Paxos and Multi-Paxos each have a Promise. So each one is tried.
    """
    if text == held:
        return text
    kinds: dict[str, list[type]] = defaultdict(list)
    for kind in (*object.__subclasses__(), *tuple.__subclasses__()):
        for each in with_subclasses(kind) if kind.__module__.startswith(("consensus_lab.", "tests.")) else ():
            kinds[each.__name__] += [each] if defaults_of(each) else []

    def alike(line: str, old: str) -> bool:
        names = [name for name in set(re.findall(r"(\w+)\(", line)) if kinds[name]]
        meanings = (dict(zip(names, each, strict=True)) for each in product(*map(kinds.__getitem__, names)))
        return any(without_defaults(line, words) == without_defaults(old, words) for words in meanings)

    pairs = zip(text.split("\n"), chain(held.split("\n"), repeat("")), strict=False)
    return "\n".join(old if line == old or alike(line, old) else line for line, old in pairs)


def with_subclasses(kind: type) -> list[type]:
    return [kind, *(each for child in type.__subclasses__(kind) for each in with_subclasses(child))]


def needs(tool: str) -> str:
    """The path of a real program; without it the test skips, or fails where CONSENSUS_LAB_REQUIRE_ALL=1 is set."""
    if kinds_of_tests.running_a_quick_test:
        pytest.fail(f"this test needs {tool}, so mark it long: `make test` needs no program but Python", pytrace=False)
    path = shutil.which(tool)
    if path is None:
        missing(f"needs {tool}: {HOW_TO_INSTALL.get(tool, f'install {tool} and put it on PATH')}")
    return path


def missing(reason: str) -> NoReturn:
    """End the test, which cannot run here: a skip for a visitor, a failure where every real part is owed."""
    if shutil.which("apt-get") is None:
        reason = reason.partition(": apt install ")[0]
    if os.environ.get("CONSENSUS_LAB_REQUIRE_ALL") == "1":
        pytest.fail(reason, pytrace=False)
    pytest.skip(reason)


def needs_python(version: str) -> str:
    """The path of an interpreter of that version, such as "3.14" or "newest"; without it as with any other program."""
    if version == "newest":
        how = f"run `micromamba create -p DIR -c conda-forge python`, and set {NEWEST}=DIR/bin/python"
        python = shutil.which(os.environ.get(NEWEST, ""))
        is_newer = python and version_of(python) > tuple(map(int, NUMBERED[-1].split(".")))
        return python if is_newer else missing(f"needs a Python newer than {NUMBERED[-1]}: {how}")
    how = f"put python{version} on PATH, or run `pyenv install {version}`"
    return pythons().get(version) or missing(f"needs Python {version}: {how}")


@cache
def pythons() -> dict[str, str]:
    """The interpreters found here, as {"3.14": "/usr/bin/python3.14"}: on PATH, or installed by pyenv."""
    found = {version: python for version in NUMBERED for python in candidates(version) if answers(python, version)}
    return dict(sorted(found.items()))


def candidates(version: str) -> list[str]:
    """Where Python `version` may be, the likeliest last."""
    pyenv = Path(os.environ.get("PYENV_ROOT", Path.home() / ".pyenv"))
    installed = sorted(str(python) for python in pyenv.glob(f"versions/{version}.*/bin/python"))
    on_path = shutil.which(f"python{version}")
    # The system's Python is usually faster than one of pyenv, and other users can run it, too.
    of_the_system = shutil.which(f"python{version}", path=os.defpath)
    return installed + [python for python in (on_path, of_the_system) if python]


def answers(python: str, version: str) -> bool:
    """Whether it runs at all (a pyenv shim may be on PATH and refuse) and is the version that its name says."""
    return ".".join(map(str, version_of(python))) == version


def version_of(python: str) -> tuple[int, ...]:
    """Such as (3, 14). Empty if it does not run."""
    say = "import sys; print(*sys.version_info[:2])"
    asked = subprocess.run([python, "-c", say], capture_output=True, text=True, timeout=30, check=False)
    return tuple(map(int, asked.stdout.split()))
