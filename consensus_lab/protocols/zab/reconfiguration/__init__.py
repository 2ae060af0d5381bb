"""Servers join and leave a ZAB ensemble while it serves clients. The rules are in `reconfig`."""
