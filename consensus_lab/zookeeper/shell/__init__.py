"""`consensus-lab zk shell`: zkCli's commands, typed at a prompt or read from a script.

Begin with `shell`, which runs them. The commands themselves are in `commands`.
"""
