"""Plays a game again in the general simulator, whose steps a report lists and the screen can open."""

from contextlib import suppress

from consensus_lab.kernel import Cast
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.sim import Choice, Crash, Deliver, Impossible, Reset, RuleFailed, Sync, World, WorldStep
from consensus_lab.sim.moves import Fire, Submit
from consensus_lab.zookeeper.teaching.exercises.recipes.run import ClientEvent, LogEntry, RecipeRun
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.messages import Slept


def is_final(error: BaseException | None) -> bool:
    """Whether a game with this error should be reported as it is, without playing variants to find a smaller one.

    An unwritten method would fail in every variant, and an endless loop would use up the time or memory in each.
    """
    return isinstance(error, NotImplementedError | TimeLimit | MemoryError)


class Replay:
    """Repeats the log of a `RecipeRun`, which is the grader's fast simulation, in the general simulator's `World`.

    One entry of the log can take several steps there. For example, a write needs one step to reach the server, one for
    the server's disk, and one for each answer or watch event.
    """

    def __init__(self, replayed_cast: Cast) -> None:
        self.start = World.of(replayed_cast)
        self.world = self.start
        self.steps: list[WorldStep] = []
        self.steps_after_entry: list[int] = []  # the number of steps so far, after each entry of the log
        self._crashed: set[str] = set()

    def play(self, run: RecipeRun, *, with_last_step: bool) -> None:
        """Repeat a run. This ends early if the recipe raises an error, or acts differently because it is random."""
        entries = run.log if with_last_step else run.log[:-1]
        with suppress(RuleFailed, Impossible, StopIteration):  # StopIteration: an expected request was not sent
            for entry in entries:
                self._repeat(entry)
                if entry.node == run.other:  # the grader's own client, whose writes arrive at once
                    self._deliver_request(run.other)
                self.steps_after_entry.append(len(self.steps))

    def _repeat(self, entry: LogEntry) -> None:
        """Take the steps of the simulator that correspond to one entry of the log."""
        step, node, message = entry
        if step is None:  # the grader has given the node a command
            self._take(Submit(node, message))
        elif step in (ClientEvent.EXPIRE, ClientEvent.CRASH):
            if step is ClientEvent.CRASH:
                self._crashed.add(node)
                self._take(Crash(node))
            self._take(Fire(SERVER, message))  # the server's timer that ends the session
            self._deliver_answers()
        elif step is ClientEvent.GO_ON:
            if message is None:
                self._deliver_request(node)
            elif isinstance(message, Slept):
                self._take(Fire(node, message))
            else:
                self._take(Deliver(node, node, message))  # The client has sent this message to itself.
        else:  # the connection breaks, either before or after the server has handled the next request
            if step is ClientEvent.LOSE_ANSWER:
                self._deliver_request(node, unreachable=node)
            self._take(Reset(node, SERVER))
            # The reset has put a notice in flight to each end of the connection. This delivers both.
            self._deliver_request(node)

    def _deliver_request(self, client: str, unreachable: str = "") -> None:
        """Deliver the client's oldest message to the server, and then the server's answers."""
        oldest = next(self.world.network.on((client, SERVER)))
        self._take(Deliver(client, SERVER, oldest.message))
        self._deliver_answers(unreachable)

    def _deliver_answers(self, unreachable: str = "") -> None:
        """Let the server write to its disk, and deliver its messages, except to unreachable and crashed clients."""
        if self.world.machines[SERVER].unwritten:
            self._take(Sync(SERVER))
        for envelope in self.world.network.flight:
            can_receive = envelope.to != unreachable and envelope.to not in self._crashed
            if envelope.sender == SERVER and can_receive:
                self._take(Deliver(SERVER, envelope.to, envelope.message))

    def _take(self, choice: Choice) -> None:
        step = self.world.step(choice)
        self.steps.append(step)
        self.world = step.world
