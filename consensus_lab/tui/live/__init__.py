"""The screen on a running ensemble. `play --attach` only watches it, and `zk show` adds a prompt and real faults.

`app` fetches the servers' news into the `LiveRun` of `run`, and `board` shows that.
"""
