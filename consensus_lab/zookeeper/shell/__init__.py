"""`consensus-lab zk shell`: zkCli's commands, typed at a prompt or read from a script."""
