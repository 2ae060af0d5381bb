"""The page of the public API, from `public_api.toml`: ``<!-- public: PART -->`` lists the names of one part."""

from __future__ import annotations

import inspect
import tomllib
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path

from consensus_lab.site.errors import BuildFailed

LIST = Path(__file__).parents[1] / "public_api.toml"


def declared() -> dict[str, dict[str, list[str]]]:
    """For each part of the list its modules, by their full paths, with their public names."""
    return {
        part: {f"consensus_lab.{module}": names.split() for module, names in modules.items()}
        for part, modules in tomllib.loads(LIST.read_text("utf-8")).items()
    }


def public_names(part: str) -> str:
    """Each module of a part with a line for each name. Raises BuildFailed for an unknown part."""
    parts = declared()
    if part not in parts:
        raise BuildFailed(f"a part of the public API is one of {', '.join(parts)}; not {part!r}")
    return "\n".join(line for module, names in parts[part].items() for line in _module(module, names))


def _module(module: str, names: list[str]) -> Iterator[str]:
    yield f"**`{module}`**\n"
    others = []
    for name in names:
        value = getattr(import_module(module), name)
        if not (inspect.isclass(value) or inspect.isfunction(value)) or value.__module__ == "builtins":
            others.append(f"`{name}`")
            continue
        parameters = f"({', '.join(inspect.signature(value).parameters)})" if inspect.isfunction(value) else ""
        summary = " ".join((inspect.getdoc(value) or "").partition("\n\n")[0].split()).replace("<", "&lt;")
        yield f"- `{name}{parameters}`: {summary}".rstrip(": ")
    yield f"- {', '.join(others)}\n" if others else ""
