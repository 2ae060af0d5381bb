"""``consensus-lab contrast``: run the same faults on every protocol and compare them in a table."""

import click

from consensus_lab.cli import command_with_examples, exit_on, fail
from consensus_lab.cli.arguments import SCRIPT
from consensus_lab.language.line_breaks import columns, padded
from consensus_lab.language.sentences import translated
from consensus_lab.plugins.catalogue import protocols
from consensus_lab.scenarios.contrast import is_own, load_contrast, own_player, perform, rows, shipped
from consensus_lab.scenarios.contrast.players import Player, players
from consensus_lab.scenarios.contrast.result import HEADINGS, Result
from consensus_lab.scenarios.contrast.script import ContrastScript
from consensus_lab.scenarios.script import ScriptError
from consensus_lab.sim import RuleFailed
from consensus_lab.user_code.time_limit import rule_limit


@command_with_examples("contrast", "contrast lost-after-one-heard", "contrast my_faults.txt my_protocol.py")
@click.argument("what", metavar="[SCRIPT|PROTOCOL]...", type=SCRIPT, nargs=-1)
@exit_on(RuleFailed)
@rule_limit()
def command(what: tuple[str, ...]) -> None:
    """Run the same faults on 2PC, 3PC, Paxos, Multi-Paxos, ZAB and Raft, and compare decisions, blocking and cost.

    SCRIPT is the name of a fault script, or a .txt file that contains one. If you omit it, all of the course's fault
    scripts are run.

    PROTOCOL adds a row for your own protocol. It can be a file (FILE.py), a class (FILE.py:CLASS), or a story or trace
    of that protocol.

    The exit code is 0 on success, 1 if a rule raises an exception or the cost of a fault-free decision differs from the
    textbook's figure, and 2 if the input is invalid.
    """
    # A player is a protocol that is set up to run the fault scripts, and has one row in the table. The course's
    # protocols always take part. Add those of installed packages, and the user's own files among the arguments.
    # An installed protocol that is named in the arguments counts as the user's own, and must not be added twice.
    extra_players = [player for player in players() if player.name not in protocols() and player.name not in what]
    extra_players += [own_player(name) for name in what if is_own(name)]
    script_names = [name for name in what if not is_own(name)]

    results: list[Result] = []
    for index, name in enumerate(script_names or shipped()):
        script = load_contrast(name)  # a script of faults; `shipped()` has the names of the course's own
        blank_line = "\n" if index > 0 else ""
        click.secho(blank_line + translated(script.title), bold=True)
        click.echo(translated(script.summary))
        results += compare_protocols(script, extra_players)

    wrong_costs = [result for result in results if not result.costs_as_promised]
    for result in wrong_costs:
        click.echo(f"{result.player.name} cost {result.cost}; {result.player.source} says {result.player.formula}")
    if wrong_costs:
        fail("a cost differs from the textbook")


def compare_protocols(script: ContrastScript, extra_players: list[Player]) -> list[Result]:
    """Run a script on the course's protocols and on the extra ones. Print their table, and return their results."""
    results = list(rows(script))  # one for each of the course's protocols
    failures = []
    for player in extra_players:
        try:
            results.append(perform(script, player))
        except ScriptError as error:  # In a user's protocol, something that the script waits for may never happen.
            failures.append(str(error))

    header = tuple(translated(heading) for heading in HEADINGS)
    body = [result.row for result in results]
    click.echo(table([header, *body]))
    for failure in failures:
        click.echo(failure)
    return results


def table(table_rows: list[tuple[str, ...]]) -> str:
    """Format a table whose columns are as wide as their content. Numbers are aligned to the right."""
    widths = []
    for column in zip(*table_rows, strict=True):
        widths.append(max(columns(cell) for cell in column))
    lines = []
    for row in table_rows:
        cells = [_aligned(cell, width) for cell, width in zip(row, widths, strict=True)]
        lines.append("  ".join(cells).rstrip())
    return "\n".join(lines)


def _aligned(text: str, width: int) -> str:
    return text.rjust(width) if text.isdigit() else padded(text, width)
