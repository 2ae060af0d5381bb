"""Apache's ZooKeeper server, where it is installed, as a member of a student's ensemble."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from consensus_lab.zookeeper.serve.server_process import ServerProcess

DEBIAN = Path("/usr/share/java/zookeeper.jar")
"""Where Debian's and Ubuntu's package `zookeeper` puts it."""
QUICK = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
"""A server that lives for seconds needs little memory, and no compiled code at its best."""


def classes() -> str:
    """Java's class path for the server: of the folder $ZK_JARS, or of Debian's package. Empty without either."""
    if shutil.which("java") is None:
        return ""
    if "ZK_JARS" in os.environ:
        return f"{os.environ['ZK_JARS']}/*"
    return str(DEBIAN) if DEBIAN.exists() else ""


class ApacheProcess(ServerProcess):
    """One of Apache's servers."""

    takes_orders = False

    def program(self, config: str) -> list[str]:
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        return ["java", *QUICK, "-cp", classes(), main, config]
