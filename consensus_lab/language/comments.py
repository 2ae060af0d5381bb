"""Python code with its comments and docstrings in the reader's language. The code itself stays as it is."""

import re
from collections.abc import Callable

from consensus_lab.language.sentences import tr

PROSE = re.compile(
    r'^(?P<indent> +)"""(?P<docstring>(?s:.*?))(?=\s*"""$)(?P<end>\s*""")'  # an indented docstring
    r"|\"(?:\\.|[^\"\n])*\"|'(?:\\.|[^'\n])*'"  # a string, in which # begins no comment
    r"|# (?!noqa|type:)(?P<comment>.+(?:\n +# .+)*)",  # a comment of one or more lines, unless it is meant for a tool
    re.MULTILINE,
)


def with_translated_comments(code: str, translate: Callable[[str], str] = tr) -> str:
    """Translate the comments and docstrings of this code. A paragraph without a translation stays as it is."""

    def translate_paragraph(text: str) -> str:
        # A paragraph is looked up as one line, so that breaking its lines differently does not lose its translation.
        without_comment_signs = re.sub(r"\n +# ", " ", text)
        english = " ".join(without_comment_signs.split())
        translation = translate(english)
        return text if translation == english else translation

    def translate_match(match: re.Match[str]) -> str:
        if match["docstring"]:
            indent = match["indent"]
            paragraph_break = f"\n\n{indent}"
            paragraphs = match["docstring"].split(paragraph_break)
            docstring = paragraph_break.join(map(translate_paragraph, paragraphs))
            return f'{indent}"""{docstring}{match["end"]}'
        if match["comment"]:
            return f"# {translate_paragraph(match['comment'])}"
        return match[0]  # a string

    return PROSE.sub(translate_match, code)
