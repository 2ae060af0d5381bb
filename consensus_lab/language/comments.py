"""Python code with its comments and docstrings in the reader's language. The code itself stays as it is."""

from __future__ import annotations

import re
from collections.abc import Callable

from consensus_lab.language.sentences import tr

PROSE = re.compile(
    r'^(?P<indent> +)"""(?P<docstring>(?s:.*?))(?=\s*"""$)(?P<end>\s*""")'
    r"|\"(?:\\.|[^\"\n])*\"|'(?:\\.|[^'\n])*'"  # a string, in which # begins no comment
    r"|# (?!noqa|type:)(?P<comment>.+(?:\n +# .+)*)",
    re.MULTILINE,
)


def with_translated_comments(code: str, translate: Callable[[str], str] = tr) -> str:
    """Each paragraph is looked up as one line, so breaking its lines differently does not lose its translation."""

    def paragraph(text: str) -> str:
        english = " ".join(re.sub(r"\n +# ", " ", text).split())
        found = translate(english)
        return text if found == english else found

    def replaced(found: re.Match[str]) -> str:
        if found["docstring"]:
            gap = f"\n\n{found['indent']}"
            return f'{found["indent"]}"""{gap.join(map(paragraph, found["docstring"].split(gap)))}{found["end"]}'
        return f"# {paragraph(found['comment'])}" if found["comment"] else found[0]

    return PROSE.sub(replaced, code)
