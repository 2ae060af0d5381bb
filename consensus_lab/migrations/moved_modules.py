"""Translates the imports of a stored Python file, such as an answer, a teacher's lesson or a story, to today's paths.

The file itself is never changed, so its checksums hold. Every line keeps its number.
"""

import re

PACKAGE = "consensus_lab"

_IN_CORE = """acl acl_cache authority change_record changes connection containers data_node data_tree processors
    requests sessions txns watches"""
_IN_WIRE = "errors jute numbers opcodes records"

MOVED = {
    # Answers and stories of 0.1.0
    "lab.predictions": "grading.predictions",
    "lab.schedules": "grading.schedules",
    "lab.scenario": "scenarios.scenario",
    "lab.stage": "scenarios.script_runner",
    "check.adversary": "sim.adversary",
    # Answers up to 0.2.0
    "grading.real_ensemble": "zookeeper.teaching.exercises.servers.real_ensemble",
    **{f"zookeeper.{name}": f"zookeeper.core.{name}" for name in _IN_CORE.split()},
    **{f"zookeeper.{name}": f"zookeeper.wire.{name}" for name in _IN_WIRE.split()},
    # Teachers' lessons up to 0.5.0: their tests, and the boards of their protocols
    "grading.generated.alone": "grading.promises.single_node",
    "grading.generated.alone.Alone": "grading.promises.single_node.SingleNode",
    "grading.generated.pools": "grading.promises.pools",
    "grading.generated.promises": "grading.promises.judge",
    "grading.promises.alone": "grading.promises.single_node",
    "grading.promises.alone.Alone": "grading.promises.single_node.SingleNode",
    "kernel.picture": "presentation.picture",
    **{f"kernel.picture.{name}": f"presentation.facts.{name}" for name in ("Delivery", "Event", "Names")},
    # Answers to lessons 12 and 16, up to 0.12.0
    "zookeeper.simulation": "zookeeper.teaching.simulation",
    "grading.servers": "zookeeper.teaching.exercises.servers",
    # The file that joins a learner's classes for a saved run, up to 0.12.0
    "steps.own_rules": "course.steps.own_rules",
    # The same file, up to 0.13.0
    "scenarios.user_modules": "user_code.user_modules",
    # Teachers' copies of the lessons 06, 07, 11 and 12, up to 0.13.0
    "grading.for_a_note.for_a_note": "migrations.noted_passes.for_a_note",
    "zookeeper.teaching.exercises.servers.beside_kazoo.stops_with_its_client": (
        "zookeeper.teaching.exercises.recipes.services.stops_with_its_client"
    ),
}
"""The present path of each package, module or name that has moved since a stored file imported it.

A row also covers all that is inside its path, unless a longer row says otherwise.
"""

# These are patterns and not a syntax tree, because a half-written file must be translated, too.
FROM_IMPORT = re.compile(
    rf"\bfrom +(?P<module>{PACKAGE}[\w.]*) +import\b *(?P<names>\((?:[\w\s,]|#.*+)*\)|[\w, ]*\w|\*)"
)
IMPORTED_NAME = re.compile(r"(?P<name>\w+|\*)(?:\s+as\s+(?P<alias>\w+))?")
COMMENT = re.compile("#.*")
WHOLE_MODULE = re.compile(rf"(?<=\bimport ){PACKAGE}[\w.]*(?= +as\b)|(?<=\bimport_module\(['\"]){PACKAGE}[\w.]*")
"""The path in ``import PATH as NAME`` and in ``import_module("PATH")``."""


def present_path(path: str) -> str:
    """Today's path of a module or a name, such as ``consensus_lab.lab.stage.Stage``. Most paths stay as they are."""
    package, *parts = path.split(".")
    if package == PACKAGE:
        for length in range(len(parts), 0, -1):
            if new_start := MOVED.get(".".join(parts[:length])):
                return ".".join([PACKAGE, new_start, *parts[length:]])
    return path


def with_present_imports(source: str) -> str:
    """Return the text of a Python file with today's paths in its imports. It binds the same names as before."""
    source = FROM_IMPORT.sub(_present_from_import, source)
    return WHOLE_MODULE.sub(lambda path: present_path(path[0]), source)


def _present_from_import(statement: re.Match[str]) -> str:
    """The names of one statement may be in several modules by now, so it may become several statements."""
    names_by_module: dict[str, list[str]] = {}
    has_moved = False
    for imported in IMPORTED_NAME.finditer(COMMENT.sub("", statement["names"])):
        old_path = f"{statement['module']}.{imported['name']}"
        new_path = present_path(old_path)
        has_moved = has_moved or new_path != old_path
        module, _, name = new_path.rpartition(".")
        bound_name = imported["alias"] or imported["name"]
        names_by_module.setdefault(module, []).append(name if name == bound_name else f"{name} as {bound_name}")
    if not has_moved:
        return statement[0]

    line_ends = "\n" * statement[0].count("\n")
    statements = []
    for module, names in names_by_module.items():
        listed = ", ".join(names)
        if line_ends:
            listed = f"({listed}{line_ends})"
            line_ends = ""
        statements.append(f"from {module} import {listed}")
    return "; ".join(statements)
