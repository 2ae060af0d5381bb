"""Works on the text of an exercise file, even one that does not run: finds, restores or sets aside a class.

The other modules of the grader use `parse` from here too, because it is safe to call from several threads.
"""

import ast
import builtins
import io
import re
import textwrap
import threading
import tokenize
import warnings
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain, pairwise

from consensus_lab.language.sentences import in_paragraphs
from consensus_lab.user_code import syntax_trees

Function = ast.FunctionDef | ast.AsyncFunctionDef
"""The syntax tree of a rule. It may be `async`, as the recipes for ZooKeeper are."""
IMPORT = re.compile(r"^(?:from (?P<module>[\w.]+) )?import (?P<names>\([^)]*\)|[\w., *]+(?=#|\r?$))", re.MULTILINE)
"""Matches an unindented ``import NAMES`` or ``from MODULE import NAMES``. The names may be in parentheses."""
DEFINITION = re.compile(r"@|(?:class|def|async +def)\s")
HEADER = re.compile(r"^(?:class|def|async +def) +(?P<name>\w+)", re.MULTILINE)
END_OF_HEADER = re.compile(r"\s*(?:class |def |async def |\)).*:\s*(?:#.*)?$")
MAY_BEGIN_STATEMENT = re.compile(r"(?!(?:else|elif|except|finally)\b)[^\s)\]}]")
MAY_OPEN_STRING = re.compile(r"\"{3}|'{3}|\\$")
OPENS_VALUE = re.compile(r"\s+(?:[\w.]+ = |return |[\w.]+\()[rRfF]?(?:\"{3}|'{3})")
DOCSTRING = re.compile(r"[ \t]+[rR]?(?P<quotes>\"{3}|'{3})")
"""Matches the beginning of an indented line that opens with triple quotes."""
QUESTION = re.compile(r"""raise NotImplementedError\((?:\s*f?"[^"\n]*"|\s*f?'[^'\n]*')*,?\s*\)""")
"""The statement that stands in for a missing rule."""
ASSIGNMENT = re.compile(r"[\w, ]+(?::[^=\n]+)?=")
ANY_IMPORT = re.compile(r"(?:^|[:;])[ \t]*(?:from +(?P<one>[\w.]+) +import\b|import +(?P<several>[\w., ]+))", re.M)
"""Matches an import at any depth, since a rule may import a module only when it is called."""
CULPRIT = re.compile(r"(?:cannot import name|No module named) '([\w.]+)'|(\w+)\.py, line ")
"""Finds what an import has failed on: a missing name, a missing module, or a module of the student's."""


@dataclass(frozen=True)
class Solution:
    """The solution of an exercise: an explanation, and the source code of its rule or rules."""

    reasons: str  # the explanation
    rule: str  # the source code


# -- where statements begin and end ------------------------------------------------------------------------------------
# In a valid file, Python's parser says where. In any other, the tokenizer finds the lines that are inside strings, and
# we try the compiler on the pieces between the other unindented lines. A line that may belong to a class stays with it.
# A "row" is the index of a line, counted from 0.


@dataclass(frozen=True)
class Block:
    """A top-level statement of a file, with its decorators. Python may be unable to read it."""

    rows: range  # without the blank lines and the detached, unindented comments that follow it
    source: str

    @property
    def name(self) -> str:
        """The name of the class or function. Empty for any other statement."""
        header = HEADER.search(self.source) if DEFINITION.match(self.source) else None
        return header["name"] if header else ""


def lines_of(text: str) -> list[str]:
    """The lines of a text with their ends. Unlike `str.splitlines`, this splits only where Python does."""
    return io.StringIO(text, newline="").readlines()


def imported_names(code: str) -> set[str]:
    """The top-level modules that some code imports, such as "os" for ``import os.path as paths``."""
    names = set()
    for match in ANY_IMPORT.finditer(code):
        names.update(re.findall(r"(?:^|,) *(\w+)", match["one"] or match["several"]))
    return names


def with_plain_line_ends(text: str) -> str:
    return text.replace("\r\n", "\n").replace("\r", "\n")


def class_block(text: str, name: str) -> tuple[int, int] | None:
    """The offsets in `text` at which a class begins and ends, including its decorators. None if it is not there.

    If the file defines the class twice, this is the later one, since that is the one that runs.
    """
    lines = lines_of(text)
    for block in reversed(blocks_of(text)):
        if block.name == name:
            return len("".join(lines[: block.rows.start])), len("".join(lines[: block.rows.stop]))
    return None


@lru_cache(maxsize=16)
def blocks_of(text: str) -> tuple[Block, ...]:
    """Divide a file into its top-level statements."""
    lines = lines_of(with_plain_line_ends(text))
    if syntax_error_in(text) is None:
        statements = _tree_of(text).body
        starts = [first_line_of(node) - 1 for node in statements if node.col_offset == 0]
    else:
        starts = _starts_despite_errors(lines)
    in_strings = rows_in_strings(lines)
    blocks = []
    for start, following in pairwise([*starts, len(lines)]):
        end = _end_of_block(lines, range(start, following), in_strings)
        blocks.append(Block(range(start, end), "".join(lines[start:end])))
    return tuple(blocks)


def _end_of_block(lines: list[str], rows: range, in_strings: set[int]) -> int:
    """The row after a statement. `rows` reach from its beginning to the next statement."""
    own_rows = [row for row in rows if row in in_strings or (lines[row].strip() and not lines[row].startswith("#"))]
    end_of_code = own_rows[-1] + 1
    # Comments directly below the code are usually its last lines, commented out, unless they touch the next statement.
    end = end_of_code
    while end < rows.stop and lines[end].startswith("#"):
        end += 1
    touches_next_statement = end == rows.stop and end < len(lines)
    return end_of_code if touches_next_statement else end


def _starts_despite_errors(lines: list[str]) -> list[int]:
    """The rows at which the top-level statements of an invalid file begin."""
    in_strings = rows_in_strings(lines)
    code_rows = [row for row, line in enumerate(lines) if row not in in_strings and is_code(line)]
    candidates = [row for row in code_rows if row == code_rows[0] or MAY_BEGIN_STATEMENT.match(lines[row])]
    # No bracket can contain a definition, so it begins a statement whatever was left open above it.
    sections: list[list[int]] = []
    for row in candidates:
        is_decorated = bool(sections) and lines[sections[-1][-1]].startswith("@")
        if not sections or (DEFINITION.match(lines[row]) and not is_decorated):
            sections.append([])
        sections[-1].append(row)

    starts = []
    for section, following in pairwise([*sections, [len(lines)]]):
        start, limit = section[0], following[0]
        while start < limit:
            starts.append(start)
            ends = [row for row in section if row > start and not DEFINITION.match(lines[row])]
            start = _next_start(lines, start, [*ends, limit])
    return starts


def _next_start(lines: list[str], start: int, candidates: list[int]) -> int:
    """Choose the row at which the statement after the one at `start` begins. The last candidate always fits."""
    complete = (row for row in candidates if syntax_error_in("".join(lines[start:row])) is None)
    earliest = next(complete, candidates[0])
    if not DEFINITION.match(lines[start]):
        return earliest
    limit = candidates[-1]
    return next(row for row in candidates if row >= earliest and not _has_lost_indentation(lines, row, limit))


def _has_lost_indentation(lines: list[str], row: int, limit: int) -> bool:
    """Whether the unindented line at `row` seems to belong to the definition above it."""
    rest = "".join(lines[row:limit])
    error = syntax_error_in(rest)
    if error is None or isinstance(error, syntax_trees.NestingError):
        return False
    touches_definition = is_code(lines[row - 1])
    return touches_definition or isinstance(error, IndentationError) or "self." in rest


def is_code(line: str) -> bool:
    """Whether a line is neither blank nor a comment."""
    return bool(line.strip()) and not line.lstrip().startswith("#")


def rows_in_strings(lines: list[str]) -> set[int]:
    """The rows that begin inside a string."""
    return {row for string in long_strings(lines) for row in string[1:]}


def long_strings(lines: list[str]) -> Iterator[range]:
    """The rows of each string that has several lines. A string that its author has not closed yet is left out."""
    row = 0
    while row < len(lines):
        last = row + _rows_of_open_string(lines[row:]) if MAY_OPEN_STRING.search(lines[row]) else row
        # To the tokenizer, the quotes that open the next docstring or value close a string that was left open.
        ends_at_docstring = DOCSTRING.match(lines[last]) and END_OF_HEADER.match(lines[last - 1])
        if last > row and not ends_at_docstring and not OPENS_VALUE.match(lines[last]):
            yield range(row, last + 1)
            row = last
        row += 1


def _rows_of_open_string(lines: list[str]) -> int:
    """The number of further lines over which the strings of the first line go on."""
    further_rows = 0
    depth = 0  # An f-string consists of several tokens.
    for token in tokens_of(lines):
        kind = tokenize.tok_name[token.type]
        if kind.endswith("STRING_START"):
            depth += 1
        elif kind.endswith("STRING_END"):
            depth -= 1
        elif depth == 0 and (kind in ("NEWLINE", "NL") or token.start[0] - 1 > further_rows):
            break
        if depth == 0 and (kind == "STRING" or kind.endswith("STRING_END")):
            further_rows = token.end[0] - 1
    return further_rows


def tokens_of(lines: list[str]) -> Iterator[tokenize.TokenInfo]:
    """Python's tokens of these lines, up to the first error."""
    readable_lines = map(_readable, lines)
    with suppress(tokenize.TokenError, SyntaxError, ValueError):
        yield from tokenize.generate_tokens(lambda: next(readable_lines, ""))


def syntax_error_in(source: str) -> SyntaxError | None:
    """The first error that keeps Python from compiling a text, or us from reading it. This runs none of the code."""
    try:
        with _ONE_AT_A_TIME, warnings.catch_warnings(action="ignore"):
            parse(source)
            compile(_readable(source), "<exercise>", "exec", dont_inherit=True)
    except SyntaxError as error:
        return error
    except (ValueError, RecursionError, MemoryError) as error:
        return SyntaxError(str(error))
    return None


def _tree_of(source: str) -> ast.Module:
    with _ONE_AT_A_TIME, warnings.catch_warnings(action="ignore"):
        return parse(source)


def _readable(text: str) -> str:
    """Replace the bytes of a student's file that could not be decoded."""
    return text.encode(errors="replace").decode()


# -- setting half-written code aside -----------------------------------------------------------------------------------


@dataclass(frozen=True)
class Flaw:
    """A mistake that keeps a whole file from loading."""

    name: str  # of the class or function that has it, or empty
    line: int  # its number in the file
    code: str  # the text of that line
    error: Exception
    sentence: str = ""  # If only loading has shown it: the loader's words, which begin with the place of the error.
    alias: str = ""  # If only one of an import's names has failed: that one, as it stands before any `as`.

    @property
    def message(self) -> str:
        """What Python says, such as "SyntaxError: invalid syntax"."""
        return f"{type(self.error).__name__}: {self.error.args[0]}"


@dataclass(frozen=True)
class Remainder:
    """What is left of a file without its half-written statements, and without those that need them."""

    text: str  # Blank lines stand for what was set aside, so every line keeps its number.
    flaws: tuple[Flaw, ...]  # empty if nothing was set aside
    lost: Mapping[str, Flaw]  # the names that were set aside, each with the flaw that is to blame


@lru_cache(maxsize=16)
def set_aside_broken(text: str, known_flaws: tuple[Flaw, ...] = ()) -> Remainder:
    """Make a file loadable, without running any of it.

    A statement is broken if it has a syntax error, or if loading it would look up a name that the file never defines.
    The `known_flaws` are further ones, which an attempt to load the file has shown.
    """
    text, failed_imports = _without_failed_aliases(text, known_flaws)
    blocks = blocks_of(text)
    names = {block: _names_bound_by(block) for block in blocks}
    known = {*dir(builtins), *failed_imports, *chain.from_iterable(names.values())}
    blamed: dict[Block, Flaw] = {}
    for block in blocks:
        known_flaw = next((flaw for flaw in known_flaws if flaw.line - 1 in block.rows and not flaw.alias), None)
        flaw = known_flaw or _syntax_flaw(block) or _unknown_name(block, known)
        if flaw is not None:
            blamed[block] = flaw
    flaws = tuple(sorted([*failed_imports.values(), *blamed.values()], key=lambda flaw: flaw.line))
    if not flaws:
        return Remainder(text, (), {})

    needs = {block: _global_names(_tree_of(block.source)) for block in blocks if block not in blamed}
    provided = {*dir(builtins), *chain.from_iterable(names[block] for block in needs)}

    def lost_with(block: Block) -> set[str]:
        if "*" in names[block]:  # It may have been meant to define any name that nothing else does.
            return set(chain.from_iterable(needs.values())) - known
        # An earlier definition must not run in place of a broken one. But a name may well be imported twice.
        is_definition = block.name or ASSIGNMENT.match(block.source)
        return names[block] if is_definition else names[block] - provided

    lost: dict[str, Flaw] = {}
    waiting = [({name} - provided, flaw) for name, flaw in failed_imports.items()]
    waiting += [(lost_with(block), flaw) for block, flaw in blamed.items()]
    while waiting:
        missing, cause = waiting.pop(0)
        lost = dict.fromkeys(sorted(missing), cause) | lost
        for block, needed in needs.items():
            if block not in blamed and missing & {block.name, *needed}:
                blamed[block] = cause
                waiting.append((names[block], cause))
    text = _with_blocks_replaced(text, dict.fromkeys(blamed, ""))
    return Remainder(text, flaws, lost)


def _type_hints(tree: ast.AST) -> set[ast.expr]:
    """The annotations in functions that fit on one line. Unlike those of a class's fields, they have no effect."""
    hints = set()
    for function in ast.walk(tree):
        if isinstance(function, Function):
            hints.add(function.returns)
            hints.update(node.annotation for node in ast.walk(function) if isinstance(node, ast.arg | ast.AnnAssign))
    return {hint for hint in hints if hint is not None and hint.lineno == hint.end_lineno}


def _with_blocks_replaced(text: str, replacements: Mapping[Block, str]) -> str:
    """Replace each of these statements by a single line. Blank lines fill the gap, so every line keeps its number."""
    lines = lines_of(with_plain_line_ends(text))
    for block, line in replacements.items():
        lines[block.rows.start : block.rows.stop] = ["\n"] * len(block.rows)
        lines[block.rows.start] = f"{line}\n"
    return "".join(lines)


def _without_failed_aliases(text: str, flaws: Sequence[Flaw]) -> tuple[str, dict[str, Flaw]]:
    """Take single names out of imports. Returns the new text, and the flaw for each name that it no longer binds."""
    failed: dict[str, Flaw] = {}
    for flaw in flaws:
        block = _block_at(text, flaw.line)
        statement = _import_in(block) if block and flaw.alias else None
        if block is None or statement is None:
            continue
        failed |= {_bound_name(alias): flaw for alias in statement.names if alias.name == flaw.alias}
        statement.names = [alias for alias in statement.names if alias.name != flaw.alias]
        text = _with_blocks_replaced(text, {block: ast.unparse(statement) if statement.names else ""})
    return text, failed


def flaw_on_loading(text: str, line: int, sentence: str) -> Flaw | None:
    """The flaw of the statement in this line, at which loading has stopped. None if there is no statement."""
    block = _block_at(text, line)
    if block is None:
        return None
    code = lines_of(block.source)[line - 1 - block.rows.start].strip()
    # Most exercises share the imports at the top of the file, so one misspelled name must not take the others along.
    statement = _import_in(block)
    aliases = [alias.name for alias in statement.names] if statement else []
    culprits = tuple(f"{missing or module}." for missing, module in CULPRIT.findall(sentence))
    alias = next((name for name in aliases if f"{name}.".startswith(culprits)), "")
    return Flaw(block.name, line, code, RuntimeError(sentence), sentence, alias)


def _block_at(text: str, line: int) -> Block | None:
    return next((block for block in blocks_of(text) if line - 1 in block.rows), None)


def _import_in(block: Block) -> ast.Import | ast.ImportFrom | None:
    """The syntax tree of a statement that is nothing but an import."""
    statements = [] if syntax_error_in(block.source) else _tree_of(block.source).body
    if len(statements) == 1 and isinstance(statements[0], ast.Import | ast.ImportFrom):
        return statements[0]
    return None


def _global_names(tree: ast.AST) -> set[str]:
    """The names that a statement uses, without the type hints, parameters and local variables of its functions."""
    local_uses = {node for hint in _type_hints(tree) for node in ast.walk(hint)}
    for function in ast.walk(tree):
        if isinstance(function, Function):
            body = ast.Module(function.body, [])
            local_names = _names_bound_in(body) | {node.arg for node in ast.walk(function) if isinstance(node, ast.arg)}
            local_names.difference_update(*(node.names for node in ast.walk(body) if isinstance(node, ast.Global)))
            local_uses |= {node for node in ast.walk(body) if isinstance(node, ast.Name) and node.id in local_names}
    return {node.id for node in ast.walk(tree) if isinstance(node, ast.Name) and node not in local_uses}


def _names_bound_by(block: Block) -> set[str]:
    """The global names that a statement defines. If Python cannot read it, these are the ones that it may define."""
    if syntax_error_in(block.source) is not None:
        return {block.name} if block.name else set(re.findall(r"\w+", block.source.partition("=")[0]))
    tree = _tree_of(block.source)
    if not block.name:
        return _names_bound_in(tree)
    declarations = [node.names for node in ast.walk(tree) if isinstance(node, ast.Global)]
    return {block.name, *chain.from_iterable(declarations)}


def _names_bound_in(tree: ast.AST) -> set[str]:
    """The names that a tree binds at any depth, apart from parameters."""
    names = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.alias):
            names.add(_bound_name(node))
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            names.add(node.id)
        elif vars(node).get("name"):  # a definition, a type parameter, or a name in `except` or in a pattern
            names.add(vars(node)["name"])
    return names


def _syntax_flaw(block: Block) -> Flaw | None:
    error = syntax_error_in("\n" * block.rows.start + block.source)  # Python's message may cite a line's number.
    if error is None:
        return None
    line = min(error.lineno or block.rows.stop, block.rows.stop)
    return Flaw(block.name, line, lines_of(block.source)[line - 1 - block.rows.start].strip(), error)


def _unknown_name(block: Block, known: set[str]) -> Flaw | None:
    """Find a name that is looked up during loading and is defined nowhere, such as `self` outside of a method."""
    if "*" in known:  # `from helpers import *` may define any name.
        return None
    tree = _tree_of(block.source)
    defined = known | _names_bound_in(tree)
    for name in _looked_up_on_loading(tree):
        if name.id not in defined and not name.id.startswith("__"):
            error = NameError(f"name {name.id!r} is not defined", name=name.id)
            code = lines_of(block.source)[name.lineno - 1].strip()
            return Flaw(block.name, block.rows.start + name.lineno, code, error)
    return None


def _looked_up_on_loading(node: ast.AST) -> Iterator[ast.Name]:
    """The names that are certain to be looked up when a statement is loaded. Branches and methods may never run."""
    if isinstance(node, ast.Name):
        yield node
    for field, value in ast.iter_fields(node):
        is_conditional = field in ("body", "orelse", "handlers", "cases", "elt", "ifs")
        if is_conditional and not isinstance(node, ast.Module | ast.ClassDef):
            continue
        if field in ("annotation", "returns"):  # Python evaluates these only on demand.
            continue
        children = value if isinstance(value, list) else [value]
        for child in children[:1] if isinstance(node, ast.BoolOp) else children:
            if isinstance(child, ast.AST):
                yield from _looked_up_on_loading(child)


# -- restoring a class -------------------------------------------------------------------------------------------------


def with_exercise_of(text: str, original: str, name: str) -> str:
    """Reset the class `name` in a student's `text` to its version in the `original` file. Returns the new text.

    A missing class is added at the end. The text also gets the imports, constants and helpers that the class needs from
    the original. New imports go above the student's own, so if both bind the same name, the student's import wins.
    """
    text, class_start = _with_class_of(text, original, name)
    return with_needs_of(text, original, name, class_start)


def with_needs_of(text: str, original: str, name: str, class_start: int) -> str:
    """Add the imports and helpers of the `original` that `text` lacks, for its class `name` at this offset."""
    imports = _missing_imports(original, text)
    helpers = "".join(f"{source}\n\n\n" for source in _missing_helpers(original, name, text))
    imports_start = _place_for_imports(text, class_start)
    if imports_start is None:
        imports_start = class_start
        if imports:
            imports += "\n\n"  # They stand directly above the class or its helpers, so add blank lines.
    return text[:imports_start] + imports + text[imports_start:class_start] + helpers + text[class_start:]


def _with_class_of(text: str, original: str, name: str) -> tuple[str, int]:
    """Copy a class from the `original` into `text`. Returns the new text, and the offset of the class in it."""
    original_block = class_block(original, name)
    assert original_block is not None, f"the original has no class {name}"
    original_start, original_end = original_block
    source = original[original_start:original_end].rstrip() + "\n"

    block = class_block(text, name)
    if block is None:
        before = f"{text.rstrip()}\n\n\n"
        return before + source, len(before)
    start, end = block
    return text[:start] + source + text[end:], start


def _place_for_imports(text: str, class_start: int) -> int | None:
    """The offset at which to insert new imports, or None if there is no import above the class at `class_start`.

    That is at the first import from consensus_lab, or else at the first import of any kind. An import from `__future__`
    is skipped, because it must stay the first statement.
    """
    imports = [match for match in IMPORT.finditer(text, 0, class_start) if match["module"] != "__future__"]
    for match in imports:
        if match[0].startswith("from consensus_lab"):
            return match.start()
    return imports[0].start() if imports else None


def _missing_imports(original: str, text: str) -> str:
    """The import statements of the `original`, reduced to the names that `text` does not import."""
    imported: set[str] = set()
    for match in IMPORT.finditer(text):  # The student's text may not parse, so it is searched instead.
        imported.update(re.findall(r"\w+", match["names"]))

    statements = ""
    for node in parse(original).body:
        if not isinstance(node, ast.Import | ast.ImportFrom):
            continue
        if isinstance(node, ast.ImportFrom) and node.module == "__future__":
            continue
        node.names = [alias for alias in node.names if _bound_name(alias) not in imported]
        if node.names:
            statements += f"{ast.unparse(node)}\n"
    return statements


def _missing_helpers(original: str, class_name: str, text: str) -> list[str]:
    """The source of each helper that a class of the `original` needs and the student's `text` lacks.

    A helper is a constant, function or class that it uses, directly or through another helper.
    """
    lines = original.split("\n")
    sources: list[str] = []
    for node in definitions_of(parse(original), {class_name}).body:
        # Stored answers may have an import with a fallback, which assigns its name in an indented line.
        lacking = [name for name in defined_names(node) if not _has_definition(text, name)]
        if isinstance(node, ast.Try):
            lacking = [name for name in lacking if not _has_fallback(text, name)]
        if lacking:
            sources.append("\n".join(lines[first_line_of(node) - 1 : node.end_lineno]))
    return sources


def _has_definition(text: str, name: str) -> bool:
    """Whether an unindented line of `text` begins a class, a function or an assignment of this name."""
    return re.search(rf"^(class |(async )?def )?{name}\b", text, re.MULTILINE) is not None


def _has_fallback(text: str, name: str) -> bool:
    """Whether `text` assigns this name in the first line of an unindented `except` clause."""
    return re.search(rf"^except\b.*\n\s+{name} =", text, re.MULTILINE) is not None


def first_line_of(node: ast.stmt) -> int:
    """The number of the line on which a statement begins, counting its decorators."""
    if isinstance(node, ast.ClassDef | Function):
        return min([node.lineno, *(decorator.lineno for decorator in node.decorator_list)])
    return node.lineno


def definitions_of(module: ast.Module, names: set[str]) -> ast.Module:
    """Reduce a module to the statements that define or import these names, and whatever those use in turn."""
    provided = {node: _provided_names(node) for node in module.body}
    needed = set(names)
    kept: set[ast.stmt] = set()
    # A method may call a helper that stands below its class, so one pass through the file is not enough.
    while more := [node for node in module.body if node not in kept and provided[node] & needed]:
        kept.update(more)
        needed.update(*map(_used_names, more))
    return ast.Module([node for node in module.body if node in kept], [])


def _provided_names(node: ast.stmt) -> set[str]:
    if isinstance(node, ast.Import | ast.ImportFrom):
        return {_bound_name(alias) for alias in node.names}
    return defined_names(node)


def _bound_name(alias: ast.alias) -> str:
    """The name that an import binds: ``os`` for ``import os.path``, and ``m`` for ``import messages as m``."""
    return (alias.asname or alias.name).partition(".")[0]


def _used_names(node: ast.AST) -> set[str]:
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name)}


def defined_names(node: ast.stmt) -> set[str]:
    """The name of a class or a function, or the variables that any other statement assigns."""
    if isinstance(node, ast.ClassDef | Function):
        return {node.name}
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name) and isinstance(part.ctx, ast.Store)}


def solution_in(text: str, name: str, rules: Sequence[str]) -> Solution | None:
    """Extract the solution of the exercise `name` from the text of a file of solutions. None if it is not there.

    The explanation is the docstring of the class, in the reader's language. The code is that of the `rules`, and of the
    helper methods that the class calls.
    """
    lines = text.splitlines()
    for node in parse(text).body:
        if isinstance(node, ast.ClassDef) and node.name == name:
            called_helpers = re.findall(r"\bself\.(\w+)\(", ast.unparse(node))
            shown = {*rules, *called_helpers}
            methods = [part for part in node.body if isinstance(part, Function) and part.name in shown]
            sources = ["\n".join(lines[method.lineno - 1 : method.end_lineno]) for method in methods]
            reasons = in_paragraphs(ast.get_docstring(node) or "")
            return Solution(reasons, textwrap.dedent("\n\n".join(sources)))
    return None


# -- parsing -----------------------------------------------------------------------------------------------------------

_ONE_AT_A_TIME = threading.RLock()
"""`lesson check` grades in several threads, and `warnings.catch_warnings` changes the filters of them all."""


def parse(source: str | bytes) -> ast.Module:
    """Like `ast.parse`, but it takes a text that carries stray bytes, and refuses one that is nested too deeply."""
    return syntax_trees.parse(_readable(source) if isinstance(source, str) else source)


def parse_expression(source: str) -> ast.expr:
    return ast.parse(source, mode="eval").body
