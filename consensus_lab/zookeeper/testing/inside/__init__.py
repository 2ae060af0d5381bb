"""What runs in the process of a test's server. The test's own process imports only these exit codes.

Begin with `main`.
"""

FAILED = 1
BAD_SETTINGS = 2
PORT_TAKEN = 3
