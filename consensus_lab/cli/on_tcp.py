"""``consensus-lab run SCENARIO --on tcp``: one process for each node, on loopback.

The requests of the scenario are submitted; the order of its other lines is not kept. At the end the invariants are
checked on the decisions and journals. An invariant that needs more than that is reported as not judged.
"""

import click

from consensus_lab.cli import exit_on, fail
from consensus_lab.cli.report import decisions_in_words
from consensus_lab.kernel import Address
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import in_english
from consensus_lab.narrator.values import written
from consensus_lab.net.errors import NetError
from consensus_lab.net.on_tcp.cluster import Aftermath, run_on_tcp
from consensus_lab.scenarios.scenario import Performance, Scenario
from consensus_lab.sim import Submit
from consensus_lab.sim.conditions import CALM

MOST_NODES = 25
"""Each node is a process, with a connection to every other."""


def perform(scenario: Scenario, simulated: Performance) -> None:
    """Run the scenario's nodes as real processes, and print what happens.

    `simulated` is the same scenario as the simulator has played it, which tells us its requests and its faults. Exits
    with code 1 if a process breaks or an invariant is violated.
    """
    node_count = len(scenario.cast.addresses)
    if node_count > MOST_NODES:
        raise BadInput(f"--on tcp starts a process for each node: at most {MOST_NODES}, not {node_count}")
    refuse_faults(scenario, simulated)
    requests = requests_of(scenario, simulated)
    click.secho(f"{scenario.name} on TCP: {scenario.title}\n", bold=True)
    with exit_on(NetError):
        aftermath = run_on_tcp(scenario.cast, requests, report=lambda line: click.echo(f"  {line}"))
    print_result(aftermath)
    violations = aftermath.violations()
    if violations:
        fail(f"an invariant is violated: {'; '.join(map(str, violations))}")


def refuse_faults(scenario: Scenario, simulated: Performance) -> None:
    """Raise BadInput if the scenario has faults or special network conditions. Only the simulator can produce them."""
    faults = [step.choice for step in simulated.trace if step.choice.fault]
    if scenario.conditions != CALM:  # CALM is the simulator's default network
        obstacle = "conditions of its own"
    elif faults:
        obstacle = f"'{faults[0]}'"
    else:
        return
    raise BadInput(f"{scenario.name} cannot run on tcp: its script has {obstacle}, which only the simulator can do")


def requests_of(scenario: Scenario, simulated: Performance) -> list[tuple[Address, object]]:
    """Return the requests of the simulated run, each with its node. Raises BadInput if --nodes has removed the node."""
    requests = [(step.choice.to, step.choice.request) for step in simulated.trace if isinstance(step.choice, Submit)]
    for receiver, _ in requests:
        if receiver not in scenario.cast.addresses:
            nodes = ", ".join(scenario.cast.addresses)
            raise BadInput(
                f"{scenario.name} submits a request to {receiver}, but with this number of nodes there are only {nodes}"
            )
    return requests


def print_result(aftermath: Aftermath) -> None:
    """Print the result for each invariant, what each node decided, and which invariants were not judged.

    `aftermath` has what the real processes have left behind: their decisions and journals. An invariant that needs more
    than that cannot be judged.
    """
    violations = {violation.invariant.name: violation for violation in aftermath.violations()}
    invariants = aftermath.cast.invariants
    click.echo()
    for invariant in invariants:
        missing_data = aftermath.unseen(invariant)
        if missing_data:
            click.echo(f"  ? {invariant}: not judged, it needs {missing_data}")
        elif invariant.name in violations:
            click.echo(f"  ✗ {violations[invariant.name]}")
        else:
            click.echo(f"  ✓ {invariant}")

    click.echo()
    for address in aftermath.cast.addresses:
        click.echo(f"  {address:<12} {known_decisions(aftermath, address)}")

    # `unseen` names the data that an invariant needs, but that the stopped processes have not left behind.
    unjudged = [invariant.name for invariant in invariants if aftermath.unseen(invariant)]
    if unjudged:
        judged = [invariant.name for invariant in invariants if invariant.name not in unjudged]
        click.echo(f"\n  Judged: {', '.join(judged) or 'none'}. Not judged: {', '.join(unjudged)}.")
        click.echo("  The exit code covers only what was judged. To judge all invariants, run it without --on tcp.")


def known_decisions(aftermath: Aftermath, address: Address) -> str:
    """Say which values a node has decided, and which others it has received in a snapshot."""
    values = [decision.value for decision in aftermath.decisions if decision.node == address]
    decided = {written(value) for value in values}
    in_snapshot = [written(value) for value in aftermath.given.get(address, ())]
    only_in_snapshot = [text for text in in_snapshot if text not in decided]

    clauses = []
    if decided:
        with in_english():  # like the rest of this report
            clauses.append(decisions_in_words(values))
    if only_in_snapshot:
        clauses.append("was given a snapshot of " + ", then ".join(only_in_snapshot))
    return ", and ".join(clauses) or "undecided"
