"""Write the last section of `consensus_lab/migrations/import_paths.txt`: run this after a move, a merge or a rename.

It compares the package with the commit of the last release, which the section's heading names, and finds each class,
function and constant again by its text. A module that is gone leads to where most of its text is now. A
definition that went elsewhere, or has another name, gets a row of its own.

A row that ends in `# by hand` is kept: write one for something that was renamed and rewritten at once.
`make release` appends the heading of a new section.
"""

import ast
import io
import re
import subprocess
import tarfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

REPO = Path(__file__).resolve().parents[2]  # not from conftest.py: the package may not import until this has run

TABLE = REPO / "consensus_lab" / "migrations" / "import_paths.txt"
HEADING = re.compile(r"^# Since .*, which is commit (\w+)\n", re.M)
BY_HAND = "# by hand"
SAME_NAME, OTHER_NAME = 0.4, 0.75
"""The share of their words that two definitions must have in common to count as one."""


class Definition(NamedTuple):
    module: str
    name: str
    words: frozenset[str]

    def likeness(self, other: "Definition") -> float:
        return len(self.words & other.words) / len(self.words | other.words) if self.words | other.words else 1


def definitions(module: str, source: str) -> Iterator[Definition]:
    """What a module defines at its top level. The docstring counts, too, so that an empty package can be found."""
    lines, tree = source.splitlines(), ast.parse(source)
    yield Definition(module, "__doc__", frozenset(re.findall(r"\w+", ast.get_docstring(tree) or "")))
    for node in tree.body:
        match node:
            case (
                ast.ClassDef(name=name)
                | ast.FunctionDef(name=name)
                | ast.AsyncFunctionDef(name=name)
                | ast.Assign(targets=[ast.Name(name)])
                | ast.AnnAssign(target=ast.Name(name))
            ) if name == "__getattr__" or not name.startswith("__"):
                words = re.findall(r"\w+", " ".join(lines[node.lineno - 1 : node.end_lineno]))
                yield Definition(module, name, frozenset(words) - {name})


def by_module(sources: dict[str, str]) -> dict[str, dict[str, Definition]]:
    """`sources` has the text of each file by its path below the package."""
    modules = {path.removesuffix(".py").removesuffix("/__init__").replace("/", "."): path for path in sources}
    return {
        module: {each.name: each for each in definitions(module, sources[path])}
        for module, path in modules.items()
        if all(map(str.isidentifier, module.split(".")))
    }


def rows(old_sources: dict[str, str], new_sources: dict[str, str]) -> dict[str, str]:
    """The new place of each module that is gone, and of each public name that its module's row would not find."""
    old, new = by_module(old_sources), by_module(new_sources)
    arrived = [each for module in new for each in new[module].values() if each.name not in old.get(module, ())]
    named = defaultdict(list)
    for each in arrived:
        named[each.name].append(each)
    found = {}
    for module, had in old.items():
        lost = [each for each in had.values() if each.name not in new.get(module, ())]
        now = {each.name: match for each in lost if (match := successor(each, named[each.name], arrived))}
        home = module
        if module not in new:
            found_again = [match for name, match in now.items() if name != "__doc__" or len(now) == 1]
            places = Counter(match.module for match in found_again for _ in (match.name, *match.words))
            home = found[module] = places.most_common(1)[0][0] if places else nearest_package(module, new)
        elif "__getattr__" in new[module]:
            continue  # it answers for its missing names itself, so no row would be read
        for name, match in now.items():
            if not name.startswith("_") and (match.module, match.name) != (home, name):
                found[f"{module}:{name}"] = f"{match.module}:{match.name}"
    return found


def successor(lost: Definition, namesakes: list[Definition], arrived: list[Definition]) -> Definition | None:
    """The most similar new definition, and among equals the nearest. Very short ones are alike by mere chance."""

    def rank(each: Definition) -> tuple[float, int]:
        shared = zip(each.module.split("."), lost.module.split("."), strict=False)
        return lost.likeness(each), sum(one == other for one, other in shared)

    for candidates, least in ((namesakes, SAME_NAME), (arrived if len(lost.words) > 5 else [], OTHER_NAME)):
        best = max(candidates, key=rank, default=None)
        if best and lost.likeness(best) >= least and (best.name == "__doc__") == (lost.name == "__doc__"):
            return best
    return None


def nearest_package(module: str, present: dict[str, dict[str, Definition]]) -> str:
    """For a module of which nothing is left: its path can still be imported."""
    while module and module not in present:
        module = module.rpartition(".")[0]
    return module or "migrations"


def sources_at(commit: str) -> dict[str, str]:
    packed = subprocess.run(["git", "archive", f"{commit}:consensus_lab"], cwd=REPO, capture_output=True, check=True)
    with tarfile.open(fileobj=io.BytesIO(packed.stdout)) as files:
        return {file.name: files.extractfile(file).read().decode() for file in files if file.name.endswith(".py")}


def sources_in(folder: Path) -> dict[str, str]:
    return {file.relative_to(folder).as_posix(): file.read_text("utf-8") for file in sorted(folder.rglob("*.py"))}


def main() -> None:
    text = TABLE.read_text("utf-8")
    *_, heading = HEADING.finditer(text)
    by_hand = {line.split()[0]: line for line in text[heading.end() :].splitlines() if line.endswith(BY_HAND)}
    found = rows(sources_at(heading[1]), sources_in(REPO / "consensus_lab"))
    lines = {old: f"{old} {new}" for old, new in found.items()} | by_hand
    TABLE.write_bytes((text[: heading.end()] + "".join(f"{lines[old]}\n" for old in sorted(lines))).encode())
    print(f"{TABLE.relative_to(REPO)}: {len(lines)} rows since {heading[1]}")


if __name__ == "__main__":
    main()
