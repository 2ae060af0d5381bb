"""The program of a test's server: it serves clients, carries out its parent's orders, and ends with its parent."""

import gc
import logging
import os
import re
import sys
from collections.abc import Callable
from pathlib import Path
from typing import NoReturn

from consensus_lab.language.bad_input import BadInput
from consensus_lab.net.platforms.disk import Syncing
from consensus_lab.net.platforms.event_loop import plain_loop, run_on
from consensus_lab.net.platforms.processes import allow_many_files
from consensus_lab.zookeeper.serve.errors import ListenError, ServeError
from consensus_lab.zookeeper.serve.faults.orders import Orders
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.standalone import Standalone
from consensus_lab.zookeeper.testing.inside import BAD_SETTINGS, FAILED, PORT_TAKEN
from consensus_lab.zookeeper.testing.inside.own_orders import add_test_orders


def main(server_kind: str, home: str) -> NoReturn:
    """Run the server whose zoo.cfg is in the folder `home`. `server_kind` is "single" or "member"."""
    orders = Orders()
    _set_up_log(server_kind, Path(home))
    Syncing.on = False  # a test's data need not survive a power failure
    allow_many_files()
    if server_kind == "single":
        from consensus_lab.zookeeper.testing.inside.in_memory import make_server
    else:
        from consensus_lab.zookeeper.testing.inside.emptied_member import make_server  # a member that tests can empty
    gc.freeze()  # the collector was off during the imports, and need never look at what they have made
    gc.enable()
    run_on(plain_loop, serve(make_server, Path(home), orders))


def _set_up_log(server_kind: str, home: Path) -> None:
    """Log to the standard error. The members of an ensemble share one log, so each line names its server."""
    sys.stderr.reconfigure(encoding="utf-8")  # type: ignore[union-attr]
    prefix = "" if server_kind == "single" else f"server {home.name.removeprefix('server')}: "
    line_format = f"%(asctime)s.%(msecs)03d %(levelname)s {prefix}%(message)s"
    logging.basicConfig(stream=sys.stderr, level=logging.INFO, format=line_format, datefmt="%H:%M:%S")


async def serve(make_server: Callable[[Path, Orders], Standalone], home: Path, orders: Orders) -> NoReturn:
    """Serve until the test's process, our parent, says stop or is gone. Then end this process.

    `orders` reads the parent's commands from the standard input, and carries them out.
    """
    try:
        server = make_server(home, orders)
        await server.start()
    except (BadInput, ServeError) as error:
        refuse(error)
    add_test_orders(orders)
    orders.act_on(server)
    # A reset may replace the server. Its successor is then `orders.server`, and it shares this event.
    await server.ended.wait()
    if not orders.parent_is_gone:
        await orders.server.stop()
    if orders.server.failure is not None:
        refuse(orders.server.failure)
    # Unlike `sys.exit`, this ends the process at once, without Python's own cleanup.
    os._exit(0)


def refuse(error: Exception) -> NoReturn:
    """End the process, and tell the parent why, through the log and the exit code."""
    # The user has not written a zoo.cfg, so the message should not refer to one of its lines.
    reason = re.sub(r"^.*zoo\.cfg(, line \d+)?: ", "", str(error))
    LOG.error("REFUSED %s", reason)
    if isinstance(error, ListenError):
        os._exit(PORT_TAKEN)
    if isinstance(error, BadInput):
        os._exit(BAD_SETTINGS)
    os._exit(FAILED)
