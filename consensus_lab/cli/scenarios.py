"""``consensus-lab scenarios``: list the scenarios, each with its name and title."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import click

from consensus_lab.cli import example
from consensus_lab.kernel.cast import cast_words
from consensus_lab.language.sentences import translated
from consensus_lab.scenarios import catalogue
from consensus_lab.scenarios.scenario import Scenario, load_scenario
from consensus_lab.scenarios.user_files import BadInput


@click.command(
    epilog=example("consensus-lab scenarios", "consensus-lab scenarios zab", "consensus-lab scenarios --json")
)
@click.argument("protocol", required=False)
@click.option(
    "--json", "as_json", is_flag=True, help="Print JSON: name, title, summary, protocol, cast and file of each."
)
def command(protocol: str | None, as_json: bool) -> None:
    """List the scenarios, or those of one PROTOCOL, each with its name and title.

    PROTOCOL may be a file of your own: then the scenarios in its folder are listed.
    """
    if protocol is not None:
        catalogue.protocol(protocol)  # raises BadInput for an unknown name
    names = [name for name in catalogue.scenario_files() if protocol is None or name.startswith(f"{protocol}/")]
    listed = [load_scenario(name) for name in names] or list(scenarios_beside(str(protocol)))
    if as_json:
        rows = [
            {
                "name": s.name,
                "title": s.title,
                "summary": s.summary,
                "protocol": s.cast.protocol,
                "cast": dict(cast_words(s.cast.parameters)),
                "file": str(s.path),
            }
            for s in listed
        ]
        click.echo(json.dumps(rows, indent=2, ensure_ascii=False))
        return
    if not listed:
        click.echo(f"{protocol} has no scenarios yet; 'consensus-lab run {protocol}' runs it without one")
    width = max((len(scenario.name) for scenario in listed), default=0)
    for scenario in listed:
        click.echo(f"{scenario.name:<{width}}  {translated(scenario.title)}")


def scenarios_beside(protocol: str) -> Iterator[Scenario]:
    """The scenarios of a user's own protocol: files in its folder that name it."""
    file = Path(protocol)
    if not file.is_file():
        return
    for path in sorted(file.parent.iterdir()):
        if path.suffix.lower() == ".txt":
            with suppress(BadInput):
                scenario = load_scenario(str(path))
                if scenario.cast.source == str(file.absolute()):
                    yield replace(scenario, name=str(path))
