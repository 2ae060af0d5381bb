"""Finds out which language the user wants, and reads its translations: the files AREA.po in a folder beside this one,
and the file LANGUAGE.po in the folder of each protocol.

The user says it with `--lang`, which sets CONSENSUS_LAB_LANG for the processes that are started, or by the locale.
"""

import locale
import os
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache, lru_cache
from pathlib import Path

from consensus_lab.installation import PROTOCOLS, file_of, offered, subject_folders
from consensus_lab.language.catalog_files import Entries, entries_of
from consensus_lab.language.command_lines import is_windows
from consensus_lab.language.sentences import same_language_afterwards, speak

FOLDER = Path(__file__).parent
CHOSEN = "CONSENSUS_LAB_LANG"
"""The environment variable that `--lang` sets."""
LOCALE = ("LC_ALL", "LC_MESSAGES", "LANG")
"""The environment variables of the locale, in the order of their precedence."""
ENGLISH = "en"
NOT_IN_SIMULATOR = "not-in-simulator"
"""The flag of a subject's sentence that no figure says, such as one of an exercise. Pages do not download it."""


def languages() -> tuple[str, ...]:
    """English, and every language that has a folder."""
    others = sorted(path.name for path in FOLDER.iterdir() if any(path.glob("*.po")))
    return (ENGLISH, *others)


def wanted(variables: tuple[str, ...] = (CHOSEN, *LOCALE)) -> str:
    """The language that the first set variable names: ``zh_CN.UTF-8`` is zh. English if we have no such language."""
    setting = _first_setting(variables)
    if not setting and is_windows():
        # Windows has no such variables, and names most of its locales in words: "Chinese (Simplified)_China".
        windows_locale = locale.setlocale(locale.LC_CTYPE) or ""
        setting = windows_locale.replace("Chinese ", "zh_")
    without_region = setting.replace("-", "_").partition("_")[0]
    code = without_region.partition(".")[0].lower()
    is_available = code.isalpha() and (FOLDER / code).is_dir()
    return code if is_available else ENGLISH


def _first_setting(variables: tuple[str, ...]) -> str:
    """The value of the first of these environment variables that is not empty."""
    for variable in variables:
        setting = os.environ.get(variable)
        if setting:
            return setting
    return ""


def choose(language: str = "") -> str:
    """Speak this language from now on, also in processes that are started; by default the user's. Returns its code."""
    if language:
        os.environ[CHOSEN] = language
    code = wanted()
    catalog = {} if code == ENGLISH else translations(code)
    # The commands that we suggest to the user need `--lang` only if the locale asks for another language.
    language_of_locale = wanted(LOCALE)
    option = "" if code == language_of_locale else f" --lang {code}"
    speak(catalog, code, option)
    return code


@contextmanager
def temporary_choice() -> Iterator[None]:
    """Undo whatever `choose` does in this block, both for this process and for those that it starts later."""
    setting = os.environ.get(CHOSEN)
    try:
        with same_language_afterwards():
            yield
    finally:
        if setting is None:
            os.environ.pop(CHOSEN, None)
        else:
            os.environ[CHOSEN] = setting


@contextmanager
def speaking(language: str) -> Iterator[None]:
    """Speak this language for a while, and the present one afterwards."""
    with same_language_afterwards():
        speak(translations(language), language)
        yield


def translations(language: str, area: str = "*") -> dict[str, str]:
    """The translations that are up to date, by their English sentence. With an `area`, only those of AREA.po."""
    files = sorted((FOLDER / language).glob(f"{area}.po"))
    if area != "*":
        return _read_files(files)
    return of_protocols(language) | _read_files(files)


def of_protocols(language: str, without: str = "") -> dict[str, str]:
    """The translations in the folders of all protocols. `without` names a flag of .po entries that are left out."""
    # A later file overrides an earlier one. Installed packages come first, so they cannot change a sentence of ours.
    folders = []
    for reference in offered(PROTOCOLS).values():
        file = file_of(reference)
        if file:
            folders.append(Path(file).parent)
    folders += subject_folders().values()

    candidates = []
    for folder in folders:
        candidates += [folder / f"{language}.po", folder / "teaching" / f"{language}.po"]
    return _read_files([file for file in candidates if file.is_file()], without)


def _read_files(files: list[Path], without: str = "") -> dict[str, str]:
    """Merge these .po files. Entries with the flag `without`, such as NOT_IN_SIMULATOR, are left out."""
    return dict(_merged(tuple((file, file.stat().st_mtime_ns) for file in files), without))


@lru_cache(maxsize=4)
def _merged(versions: tuple[tuple[Path, int], ...], without: str) -> dict[str, str]:
    """Merge files, each of which comes with the time of its last edit. The site's build asks for every figure."""
    catalog: dict[str, str] = {}
    for file, modified in versions:
        catalog |= _read_file(file, modified).as_catalog(without)
    return catalog


@cache
def _read_file(file: Path, _modified: int) -> Entries:
    """`_modified` makes the cache miss after an edit."""
    return entries_of(file)
