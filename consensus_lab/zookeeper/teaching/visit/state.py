"""What the screens of a visit share, and what is left of the visit when they have closed."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from consensus_lab.zookeeper.teaching.visit.servers import Servers


@dataclass
class VisitState:
    servers: Servers
    executor: ThreadPoolExecutor  # It has one thread, and is shut down after the app.
    chosen_lesson: str = ""  # the lesson for which the learner has left
    chosen_exercise: str = ""  # the exercise in it, if any
    has_visited: bool = False  # whether a visit has ended, in whatever way
    setback: str = ""  # why the last visit has ended early, if it has
