"""A port that was chosen for a server is chosen by nobody else, although nothing listens there yet."""

import socket
import subprocess
import sys

from consensus_lab.zookeeper.serve.free_ports import HOST, claim, free_ports


def test_a_chosen_port_is_free_for_its_server_only():
    (port,) = free_ports(1, ())
    other = f"from consensus_lab.zookeeper.serve.free_ports import claim; print(claim({port}))"
    assert subprocess.run([sys.executable, "-W", "error", "-c", other], capture_output=True).stdout.strip() == b"False"
    assert not claim(port)
    socket.create_server((HOST, port)).close()


def test_a_port_that_is_in_use_is_not_chosen():
    with socket.create_server((HOST, 0)) as listener:
        assert not claim(listener.getsockname()[1])
