"""``consensus-lab scenarios``: list the scenarios, each with its name and title."""

import json
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import click

from consensus_lab.cli import command_with_examples
from consensus_lab.cli.arguments import USUAL_NAME
from consensus_lab.kernel.cast import cast_words
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import translated
from consensus_lab.plugins import catalogue
from consensus_lab.plugins.chapters import listed_stories
from consensus_lab.plugins.descriptor import FILE, Descriptor, descriptor, descriptor_of, is_ours
from consensus_lab.scenarios.scenario import Scenario, load_scenario
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.user_code.user_files import suggest


@command_with_examples("scenarios", "scenarios zab", "scenarios --json")
@click.argument("protocol", type=USUAL_NAME, required=False)
@click.option(
    "--json",
    "as_json",
    is_flag=True,
    help="Print JSON with each story's name, title, summary, protocol, cast and file.",
)
def command(protocol: str | None, as_json: bool) -> None:
    """List the names and titles of all stories, or only the stories of one PROTOCOL.

    If PROTOCOL is a file of your own, the command lists the scenarios in that file's folder. If the protocol's
    protocol.toml refers to something that does not exist, the command reports that instead.
    """
    names = listed_stories()
    if as_json:  # A program may look for a story that a newer one has replaced.
        names = [*names, *(name for name in catalogue.scenario_files() if name not in names)]
    if protocol is None:
        scenarios = list(_loadable(names))
    else:
        check_protocol(protocol)
        scenarios = [load_scenario(name) for name in names if name.startswith(f"{protocol}/")]
    if not scenarios:
        scenarios = list(scenarios_beside(str(protocol)))

    if as_json:
        rows = [json_row(scenario) for scenario in scenarios]
        click.echo(json.dumps(rows, indent=2, ensure_ascii=False))
        return
    if not scenarios:
        click.echo(catalogue.advice_without_stories(str(protocol)))
    name_width = max((len(scenario.name) for scenario in scenarios), default=0)
    for scenario in scenarios:
        click.echo(f"{scenario.name:<{name_width}}  {translated(scenario.title)}")


def json_row(scenario: Scenario) -> dict[str, object]:
    """Describe a story for the option --json."""
    return {
        "name": scenario.name,
        "title": scenario.title,
        "summary": scenario.summary,
        "protocol": scenario.cast.protocol,
        "cast": dict(cast_words(scenario.cast.parameters)),
        "file": str(scenario.path),
    }


def _loadable(names: Iterable[str]) -> Iterator[Scenario]:
    """Load the stories with these names. A broken story of another package is reported and left out."""
    for name in names:
        try:
            yield load_scenario(name)
        except BadInput as error:
            protocol = name.partition("/")[0]
            if is_ours(protocol):
                raise
            click.echo(f"{name} is left out: {error}", err=True)


def scenarios_beside(protocol: str) -> Iterator[Scenario]:
    """Find the stories of a user's own protocol file: the text files in its folder that name it."""
    protocol_file = Path(protocol)
    if not protocol_file.is_file():
        return
    for path in sorted(protocol_file.parent.iterdir()):
        if path.suffix.lower() != ".txt":
            continue
        with suppress(BadInput):  # The folder may have text files that are not stories.
            scenario = load_scenario(str(path))
            if scenario.cast.source == str(protocol_file.absolute()):
                yield replace(scenario, name=str(path))


# -- checking a descriptor ---------------------------------------------------------------------------------------------


def check_protocol(protocol: str) -> None:
    """Raise BadInput if there is no such protocol, or if its descriptor names something that does not exist."""
    catalogue.protocol(protocol)  # raises BadInput for an unknown name
    is_file_with_descriptor = ".py" in protocol and Path(protocol).with_name(FILE).is_file()
    subject = descriptor_of(cast_of(protocol)) if is_file_with_descriptor else descriptor(protocol)
    # A protocol without a descriptor has no `folder`. The descriptors of the course are checked by a test instead.
    if subject.folder and protocol not in catalogue.protocols():
        refuse_unknown_names(subject, protocol)
        refuse_broken_board(protocol)


def refuse_broken_board(protocol: str) -> None:
    """Raise BadInput if the protocol has a module that draws it, and that module cannot be imported."""
    from consensus_lab.board.style import board_module

    board_module(protocol, catalogue.protocol(protocol))


def refuse_unknown_names(subject: Descriptor, target: str) -> None:
    """Raise BadInput if a protocol's descriptor (protocol.toml) names something that does not exist.

    Other commands skip this check, because it takes time.
    """
    checker = NameChecker(subject, target)
    # A table such as [when."variant=fast"] overrides keys for the casts with that parameter. Check each such table as
    # a descriptor of its own. The main table has the condition "".
    tables = {"": subject}
    for condition, values in subject.when.items():
        tables[condition] = replace(Descriptor(subject.name, cast=subject.cast), **values)

    for condition, table in tables.items():
        for key, category, names in table.mentions():
            if category == "story" and not subject.package:
                continue  # Without a package it is a user's file, whose stories the catalog does not list.
            for name in names:
                try:
                    checker.check(name, category, key, condition)
                except BadInput as error:
                    descriptor_file = Path(subject.folder or "", FILE)
                    full_key = f"when.{condition}.{key}" if condition else key
                    raise BadInput(f"{descriptor_file}: {full_key}: {error}") from None


class NameChecker:
    """Looks up the names that the descriptor of one protocol mentions."""

    def __init__(self, subject: Descriptor, target: str) -> None:
        from consensus_lab.check.explore import explore
        from consensus_lab.check.linearizability import MODELS

        self.subject = subject
        self.target = target  # the protocol's name or file, as the user typed it
        self.known_names: dict[str, set[str]] = {
            "story": set(catalogue.scenario_files()),
            "protocol": set(catalogue.all_protocols()),
            "parameter": set(signature_of(catalogue.protocol(target).cast).parameters),
            "bound": set(signature_of(explore).parameters) - {"cast"},
            "model": set(MODELS),
            # `_check_cast` fills these two. `Descriptor.mentions` yields the casts first, so they are complete in time.
            "role or node": set(),
            "message": set(),
        }

    def check(self, name: str, category: str, key: str, condition: str) -> None:
        """Raise BadInput if nothing in this category, such as "story" or "function", has this name.

        The descriptor has the name under `key`, in its table for `condition`.
        """
        # Loading a module or a function raises BadInput if it does not exist.
        if category == "code":
            self.subject.code(name)
        elif category == "function":
            self.subject.function(name)
        elif category == "cast":
            self._check_cast(f"{condition},{name}", key)
        elif name not in self.known_names[category]:
            suggestion = suggest(name, sorted(self.known_names[category]))
            raise BadInput(f"there is no {category} {name!r}; {suggestion}")

    def _check_cast(self, parameters: str, key: str) -> None:
        """Make the cast with these parameters, and learn the names of its roles, nodes and messages."""
        # Make the cast in the way in which it will be used. The casts under the key `edits` test a rule that a reader
        # has edited, so they get default requests, which `cast_of` adds. So do those of `checks`. The others get none.
        make_cast = cast_of if key.startswith(("edits", "checks")) else catalogue.make_cast
        cast = make_cast(self.target, dict(read_parameters(parameters)).items())
        for node, process in cast.processes.items():
            self.known_names["role or node"].add(process.role or node)
        self.known_names["message"].update(catalogue.words_of(cast))
