"""Servers whose writes go through any replicated log, as processes: `zk ensemble --log`.

Begin with `member`, which is one such server. `ensemble` starts several of them.
"""
