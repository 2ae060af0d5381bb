"""What real servers need of the operating system, in the same form on Linux, macOS and Windows.

disk         durable files, and locks on them
processes    children that end with their parent, and the pipe from that parent
event_loop   the loop for sockets, and the signals that stop it
windows      the calls of Windows that Python does not offer; only this package uses it
janitor      a program that removes a folder when its parent is killed

Begin with `disk` and `processes`.
"""

import os
import sys

WINDOWS = sys.platform == "win32"
CAN_FORK = hasattr(os, "fork")
