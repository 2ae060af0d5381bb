"""Reads a chapter in both languages, and runs its Python examples against a real server."""

import ast
import asyncio
import functools
import io
import re

from consensus_lab.site.build import SOURCES
from consensus_lab.zookeeper.connect import connect
from tests.zookeeper.serve.serving import serving

EXAMPLE = re.compile(r"^```python\n(.*?)^```\n\n```text\n(.*?)^```$", re.MULTILINE | re.DOTALL)


def both(page):
    """The English and the Chinese text."""
    return [(SOURCES / folder / f"{page}.md").read_text(encoding="utf-8") for folder in ("pages", "zh")]


def without_comments(text):
    """The text without the comments and one-line docstrings of its code, which each edition has in its own language."""
    return re.sub(r'(  # | // ).*|""".*"""', "", text)


def says(page, *words):
    """Whether both texts have all these words."""
    return all(each in text for text in both(page) for each in words)


def check_examples(page, folder):
    """Each example prints the block that follows it. One that has no client of its own gets `zk`."""
    english, chinese = (EXAMPLE.findall(text) for text in both(page))
    assert english == chinese
    assert len(english) == both(page)[0].count("```python") > 0
    with serving(folder) as server:
        address = f"127.0.0.1:{server.port}"
        for code, output in english:
            printed = io.StringIO()
            run_example(code, address, printed)
            assert printed.getvalue() == output, printed.getvalue()


def run_example(code, address, printed):
    """Run an example against the servers at this address. What it prints goes to the file `printed`."""
    names = {"print": functools.partial(print, file=printed)}
    if "asyncio.run(" in code or "await " not in code:
        exec(code.replace("127.0.0.1:2181", address), names)
    else:
        asyncio.run(_with_client(code, address, names))


async def _with_client(code, address, names):
    async with connect(address) as zk:
        example = compile(code, "example", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
        await eval(example, {**names, "zk": zk, "asyncio": asyncio})
