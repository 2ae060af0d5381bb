"""A fixture for the modules whose tests prepare servers, but never run and stop them."""

import pytest

from consensus_lab.net.ports import Ports


@pytest.fixture(autouse=True)
def release_ports(monkeypatch):
    """Otherwise each port holds a socket until the next garbage collection, and macOS allows only 256 open files."""
    reservations = []
    initialize = Ports.__init__

    def initialize_and_remember(ports, names=()):
        initialize(ports, names)
        reservations.append(ports)

    monkeypatch.setattr(Ports, "__init__", initialize_and_remember)
    yield
    for ports in reservations:
        ports.close()
