"""Keeps an author's words from being read as markup, so that a page shows ``Set<Vote>`` whole."""

import json
import re
from html import escape

CODE_OR_MARKUP = re.compile(
    r"""
      (?<!\\) (?P<fence> `+ | ~{3,} ) .+? (?P=fence)    # code, which Markdown escapes itself
    | \n\n (?: (?:\ {4}|\t) [^\n]* (?:\n(?!\n))? )+     # an indented block of code
    | <https?://[^\s<>]+>                               # a link
    | \\?(?P<sign> [<{] )                               # what would begin a tag, or a list of attributes
    """,
    re.VERBOSE | re.DOTALL,
)


def quoted(text: str) -> str:
    """Escape each character that Markdown or HTML could read as markup."""
    return re.sub(r"[\\`*_{}\[\]<>&|#~]", lambda character: f"&#{ord(character[0])};", text)


def json_attribute(value: object) -> str:
    """Return JSON as the value of an attribute. Between single quotes, its many double quotes need no escaping."""
    text = json.dumps(value, ensure_ascii=False, separators=(",", ":"))
    return "'" + escape(text, quote=False).replace("'", "&#39;") + "'"


def without_html(markdown: str) -> str:
    """Escape what a browser would take for a tag. Emphasis, lists, links and code keep their meaning."""

    def escaped(match: re.Match[str]) -> str:
        return quoted(match["sign"]) if match["sign"] else match[0]

    return CODE_OR_MARKUP.sub(escaped, markdown)
