"""Shows code on a page. Each build reads it from the source, so a page cannot show code that no longer exists."""

import importlib
import inspect
import re
from textwrap import dedent, fill
from typing import Any

from consensus_lab.language.comments import with_translated_comments
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.site.sources import BuildFailed

DOCSTRING = re.compile(r'^(?P<indent> +)""".*?"""$', re.MULTILINE | re.DOTALL)
COLUMNS = 84
"""The number of characters that fit into the column of a page.

The rules are wrapped at 88 columns, so their methods fit once they have lost the indentation of their class. A whole
class or a plain function may be a little wider, and code outside the rules may have 120 columns.
"""


def excerpt(name: str, path: str) -> str:
    """Return code as a Markdown block. See `located` for the arguments."""
    file, definition = located(name, path)
    code = with_translated_comments(DOCSTRING.sub(_rewrapped_docstring, source_of(definition)))
    return f'```python title="{file}"\n{code}\n```'


def source_of(definition: Any) -> str:
    """Return the code of a function or class, up to the comment that begins its helpers for drawing and checking."""
    source = dedent(inspect.getsource(definition))
    return source.partition("# -- for screens and checks")[0].rstrip()


def located(name: str, path: str) -> tuple[str, Any]:
    """Find a function or a class, and return its file's path together with it. Raises BuildFailed.

    `name` is a protocol, or a package with dots such as ``zookeeper.core.processors``. `path` begins with a module in
    there, as in ``coordinator.Coordinator.conclude``.
    """
    package = f"consensus_lab.{name}" if "." in name else protocol(name).__name__
    module, _, qualified_name = path.partition(".")
    try:
        definition: Any = importlib.import_module(f"{package}.{module}")
        for attribute in qualified_name.split("."):
            definition = getattr(definition, attribute)
    except (ImportError, AttributeError) as error:
        raise BuildFailed(f"there is no {path} in {package}: {error}") from None
    file = f"{package.replace('.', '/')}/{module}.py"
    return file, getattr(definition, "fget", definition)  # The code of a property is in its getter.


def _rewrapped_docstring(docstring: re.Match[str]) -> str:
    """Return a docstring with the same words in lines that fit the page."""
    indent = docstring["indent"]
    # Closing quotes that have a line of their own must keep it, or they would be wrapped like a word.
    text = docstring[0].removesuffix(f'\n{indent}"""')
    closing_line = docstring[0][len(text) :]
    paragraphs = [_rewrapped_paragraph(paragraph, indent) for paragraph in text.split("\n\n")]
    return "\n\n".join(paragraphs) + closing_line


def _rewrapped_paragraph(paragraph: str, indent: str) -> str:
    """Break a paragraph into shorter lines if it is too wide. One with a list or an example keeps its lines."""
    lines = paragraph.splitlines()
    # A line of a list or an example is indented further, or begins with "- " or "1. ".
    has_list_or_example = any(re.match(rf"{indent}( |- |\d\. )", line) for line in lines)
    fits = all(len(line) <= COLUMNS for line in lines)
    if has_list_or_example or fits:
        return paragraph
    words = " ".join(paragraph.split())
    return fill(words, COLUMNS, initial_indent=indent, subsequent_indent=indent, break_on_hyphens=False)
