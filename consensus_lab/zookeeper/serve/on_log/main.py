"""The program that runs one ZooKeeper server on a replicated log. `zk ensemble --log` starts it for each server:

    python -m consensus_lab.zookeeper.serve.on_log.main ZOO.CFG FILE.py:CLASS --trace RECORDING [--requests FILE]

With --warnings in place of --trace, it records only warnings. The parent process sends it *orders* on its standard
input, such as to cut a link (`faults/orders.py`). It stops when that input is closed. If it had to stop for another
reason, its last line of output says why.
"""

import sys
from collections.abc import Sequence
from pathlib import Path
from typing import cast

from consensus_lab.kernel import Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import choose
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import descriptors
from consensus_lab.protocols.replicated_log import Submit
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.user_code.user_modules import load_class
from consensus_lab.zookeeper.serve.configuration.config import read_config
from consensus_lab.zookeeper.serve.errors import ServeError
from consensus_lab.zookeeper.serve.faults.orders import Orders
from consensus_lab.zookeeper.serve.foreground import run_server
from consensus_lab.zookeeper.serve.on_log.member import LogClass, LogMember
from consensus_lab.zookeeper.serve.standalone import Standalone


def load_log(reference: str) -> LogClass:
    """Load the class of a replicated log, given as a protocol's name or as ``FILE.py:CLASS``.

    Raises BadInput if there is no such class, or if it cannot serve as a log.
    """
    protocols_with_log = {descriptor.name: descriptor for descriptor in descriptors() if descriptor.log}
    if ":" not in reference and reference not in protocols_with_log:
        problem = tr(
            "a log is named {names} or FILE.py:CLASS, as in --log my_log.py:Server; {given!r} is neither",
            names=", ".join(protocols_with_log),
            given=reference,
        )
        raise BadInput(problem)

    loaded: type
    if reference in protocols_with_log:
        protocol = protocols_with_log[reference]
        loaded = protocol.code(
            protocol.real_log or protocol.log
        )  # imports the class that the protocol names as its log
    else:
        loaded = load_class(reference)
    class_name = loaded.__name__
    # A replicated log must have a method that handles the message Submit, which brings a new command.
    if not issubclass(loaded, Process) or not loaded.hears(Submit):
        raise BadInput(tr("{name} is not a replicated log, which is a Process with a rule for Submit", name=class_name))

    # Make one instance as a test, so that a broken constructor is reported before any server starts.
    log: LogClass = loaded
    try:
        with rule_limit():
            log("s1", ("s1", "s2", "s3"))  # its own address, and those of all servers
    except (Exception, TimeLimit) as error:
        problem = tr(
            "a log is made as {name}(me, servers), and that raises {error}",
            name=class_name,
            error=f"{type(error).__name__}: {error}",
        )
        raise BadInput(problem) from None
    return log


def main(arguments: Sequence[str]) -> int:
    """Run the server until it is stopped. Return the exit code, which is 0 after a clean stop and 1 after an error."""
    config, reference, *options = arguments
    option_names = options[::2]
    option_values = options[1::2]
    files = {name: Path(value) for name, value in zip(option_names, option_values, strict=True)}
    choose()  # selects the user's language for the messages
    orders = Orders()

    def make_server() -> LogMember:
        only_warnings = "--trace" not in files
        recording = files["--warnings"] if only_warnings else files["--trace"]
        return LogMember(read_config(Path(config)), log, recording, only_warnings=only_warnings)

    def take_orders(server: Standalone) -> None:
        """Obey the parent process from now on. `switch` cuts or heals this member's links when it is told to."""
        orders.act_on(server, cast(LogMember, server).switch)

    try:
        log = load_log(reference)
        with rule_limit():  # stops an endless loop in a user's rule
            run_server(make_server, take_orders, files.get("--requests"))
    except (BadInput, ServeError) as error:
        # The parent process shows only the last line of output, so the message must be a single line.
        print(" ".join(str(error).splitlines()), file=sys.stderr)
        return 1
    finally:
        orders.remove_leftovers()
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
