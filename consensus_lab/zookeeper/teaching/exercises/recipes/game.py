"""A game is one test run of a student's recipe. It is played move by move, and the requirement checks each move."""

from collections.abc import Callable, Iterable, Sequence
from typing import Literal, NamedTuple

from consensus_lab.grading.promises import due
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import SessionExpiredError
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import Act, Broken, Requirement
from consensus_lab.zookeeper.teaching.exercises.recipes.run import Change, ClientEvent, RecipeCall, RecipeRun
from consensus_lab.zookeeper.teaching.exercises.zookeeper_run import WRITES

MOST_DEPTH = 20
"""The deepest call stack that a recipe may have. One that retries in a loop needs only a third of this depth."""

FAULTS = (ClientEvent.LOSE_ANSWER, ClientEvent.LOSE_REQUEST, ClientEvent.EXPIRE)
"""The faults that are tried on every recipe. Crashes are tried only in the exercises on masters and workers."""


Check = Literal["change", "end", "waiting", "progress"]
"""What a check looks at: a change of the tree, the end of a call, a call that waits, or the run so far."""


class ClientMove(NamedTuple):
    """A move in which a client takes its next step, or suffers a fault."""

    step: ClientEvent
    client: str


Move = ClientMove | Act
"""One decision of the adversary: a client's step or fault, or an `Act`, which is a call or another client's write."""


class FaultPoint(NamedTuple):
    """A moment in a finished game at which a fault can be injected.

    A new game repeats `moves_before` to reach that moment, and then disturbs the `client`.
    """

    moves_before: list[Move]
    client: str  # the client that took the next step
    is_write: bool  # whether that step delivered a write


class Game:
    """One test run of a recipe. The adversary makes moves, and the `requirement` checks the result of each.

    A move lets a client take a step or suffer a fault, or it is an "act" of the test case: a call of the recipe, or a
    write of another client. The game is over as soon as `error` is set.
    """

    def __init__(self, recipe_class: type, requirement: Requirement) -> None:
        self.recipe_class = recipe_class
        self.requirement = requirement
        self.run = RecipeRun(recipe_class, requirement.caller, len(requirement.clients), requirement.path)
        self.moves: list[Move] = []  # the moves that have happened
        self.write_indices: set[int] = set()  # the indices of the moves whose client was about to write
        self.error: BaseException | None = None  # how the recipe has failed
        self.checked_call: RecipeCall | None = None  # the call checked last; after an error, the report blames it
        self.check: Check = "progress"  # the kind of check that ran last; after an error, the picture marks its subject
        self._steps_in_a_row = 0  # ordinary steps since the last act, fault or sign of progress
        requirement.begin(self.run)

    # -- making moves ------------------------------------------------------------------------------------------------

    def move(self, move: Move) -> bool:
        """Make a move and check its result. Returns False if the move is not possible now, or the game is over."""
        if self.error is not None:
            return False
        if isinstance(move, ClientMove):
            if move.step is ClientEvent.EXPIRE and not self.requirement.may_expire(self.run, move.client):
                return False
            if self.is_about_to_write(move.client):
                self.write_indices.add(len(self.moves))

        # We record the move before making it. If the student's code raises an error in it, a replay must repeat it.
        self.moves.append(move)
        try:
            if isinstance(move, ClientMove) and move.step is ClientEvent.GO_ON:
                self._let_time_pass(move.client)
            # A move that is no ClientMove is a function, which starts a call or makes another client's write.
            has_happened = self.run.take(move.step, move.client) if isinstance(move, ClientMove) else move(self.run)
            if not has_happened:
                self.moves.pop()
                return False
            if is_ordinary_step(move):
                self._steps_in_a_row += 1
            else:
                self._steps_in_a_row = 0
            self._check()
        except (Exception, Broken, SystemExit, TimeLimit) as error:
            self.error = error
        return True

    def _let_time_pass(self, client: str) -> None:
        """Before a client wakes up, let the requirement make happen what the client has slept for."""
        call = self.run.latest.get(client)
        if call is not None and self.run.is_asleep(client) and self.requirement.time_passes(self.run, call):
            self._steps_in_a_row = 0

    def make_moves(self, moves: Iterable[Move]) -> Game:
        """Make these moves, and skip any that is not possible."""
        for move in moves:
            self.move(move)
        return self

    def advance(self, client: str) -> None:
        """Let a client take its next step."""
        self.move(ClientMove(ClientEvent.GO_ON, client))

    def run_until_idle(self, paused_client: str = "", may_run: Callable[[str], bool] | None = None) -> None:
        """Let the clients take steps in turn, until each has finished its call or waits for something.

        The `paused_client` takes no step, and neither does any client for which `may_run` returns False.
        """
        while self.error is None:
            clients = [client for client in self.run.busy() if client != paused_client]
            if may_run is not None:
                clients = [client for client in clients if may_run(client)]
            if not clients:
                return
            for client in clients:
                self.advance(client)

    def start_next_act(self, acts: list[Act]) -> bool:
        """Start the first of these calls or writes that is possible now, and remove it from the list.

        Return False if none is possible.
        """
        for index, act in enumerate(acts):
            if self.move(act):
                del acts[index]
                return True
        return False

    def finish(self, acts: Iterable[Act] = ()) -> Game:
        """Play to the end without faults: run the clients until they are idle, start the next act, and repeat.

        An act is a call of the recipe, or a write of another client.
        """
        remaining = list(acts)
        self.run_until_idle()
        while self.start_next_act(remaining):
            self.run_until_idle()
        return self

    def play(self, moves: Iterable[Move], then: Iterable[Act] = ()) -> Game:
        """Make exactly these moves. Then finish the game without faults, starting the calls and writes in `then`."""
        return self.make_moves(moves).finish(then)

    # -- looking at the game -----------------------------------------------------------------------------------------

    def is_about_to_write(self, client: str) -> bool:
        """Whether the client's next request is a write."""
        return isinstance(self.run.next_request(client), WRITES)

    def fault_point_before(self, index: int, client: str) -> FaultPoint:
        """Return the place for a fault of this client, just before the move with this index."""
        return FaultPoint(self.moves[:index], client, is_write=index in self.write_indices)

    def fault_points(self) -> list[FaultPoint]:
        """Return every place in this game where a fault could be injected: one before each step of a client."""
        points = []
        for index, move in enumerate(self.moves):
            if isinstance(move, ClientMove):
                points.append(self.fault_point_before(index, move.client))
        return points

    # -- checking a move ---------------------------------------------------------------------------------------------

    def _check(self) -> None:
        """Let the requirement check all that the last move has caused. Raises an error if the recipe has failed.

        It checks the changes of the tree, then each client's latest call, then the calls that have just ended.
        """
        unchecked = self.run.news  # a mixed list of changes of the tree and of calls that have ended
        self.run.news = []
        for change in unchecked:
            if isinstance(change, Change):
                self._check_change(change)
        for call in self.run.latest.values():
            self._check_latest_call(call)
        for ended_call in unchecked:
            if isinstance(ended_call, RecipeCall):
                self._check_ended_call(ended_call)
        self._check_progress()

    def _check_change(self, change: Change) -> None:
        """Check one change of the tree, and note whether it counts as progress."""
        self.checked_call = change.call
        self.check = "change"
        self.requirement.changed(self.run, change)
        output_path = self.requirement.output  # the parent of the recipe's results, such as /results; may be empty
        if output_path and change.after.children(output_path) != change.before.children(output_path):
            self._steps_in_a_row = 0  # The recipe has produced something, so it is not stuck in a loop.

    def _check_latest_call(self, call: RecipeCall) -> None:
        """Let the requirement check a client's latest call, and check that the call does not retry by recursion."""
        self.checked_call = call
        self.check = "progress"
        self.requirement.goes_on(self.run, call)  # its check after every move
        # The call stack of such a recipe grows with each disturbance, so we measure it only right after one.
        was_disturbed = self._steps_in_a_row == 0
        if was_disturbed and len(self.run.lines(call.client)) > MOST_DEPTH:  # `lines` has one line for each frame
            reason = tr(
                "it calls itself on every retry, and none of these calls returns. After about a thousand retries it "
                "reaches Python's recursion limit. Use a loop."
            )
            raise Broken(reason, due.does(tr("{client} retries in a loop, without recursion", client=call.client)))

    def _check_ended_call(self, call: RecipeCall) -> None:
        """Check a call's result. If the call has raised an error, raise it again, unless it is an allowed expiry."""
        self.checked_call = call
        self.check = "end"
        if call.error is None:
            self.requirement.returned(self.run, call)  # its check of a result
            return
        # The only error that a recipe may pass on is the expiry of its session, if that has really happened.
        is_allowed = isinstance(call.error, SessionExpiredError) and self.requirement.may_raise(self.run, call)
        if not is_allowed:
            raise call.error

    def _check_progress(self) -> None:
        """Check that no call waits without a reason, and that the clients do not stay busy forever."""
        busy_clients = self.run.busy()
        if not busy_clients:
            for call in self.run.latest.values():
                if not call.ended:
                    self.checked_call = call
                    self.check = "waiting"
                    self.requirement.waits(self.run, call)  # It fails if the call has no reason to wait.
        elif self._steps_in_a_row > self.requirement.most_in_a_row:
            self.checked_call = self.run.latest.get(busy_clients[0])  # The report blames this call.
            self.check = "progress"
            must = tr("{client} finishes its call, or waits without sending requests", client=busy_clients[0])
            raise Broken(self._explain_endless_loop(busy_clients[0]), due.does(must))

    def _explain_endless_loop(self, client: str) -> str:
        """Tell the student why this client never stops sending requests.

        If no write was sent lately, the recipe is probably polling. Otherwise it keeps repeating a write that fails.
        """
        last_write = max(self.write_indices, default=-1)
        # "Lately" means within the last quarter of the steps that a recipe may take in a row.
        first_recent_move = len(self.moves) - self.requirement.most_in_a_row // 4
        has_written_lately = last_write >= first_recent_move
        if not has_written_lately:
            return tr(
                "{client} sends request after request, although nothing new happens, which keeps the server busy. "
                "Does it repeat a request that is always rejected, or should it wait for a watch?",
                client=client,
            )

        session = self.run.session(client)
        tree_before_call = self.run.latest[client].trees[0]  # the tree when its latest call began
        for path, node in self.run.tree.items():
            is_left_by_earlier_call = node.owner == session and path in tree_before_call
            if is_left_by_earlier_call:
                return tr(
                    "{client} keeps trying to write, without getting any further. Its earlier call left the node "
                    "{path} behind. Is the write rejected because this node exists?",
                    client=client,
                    path=path,
                )
        return tr(
            "{client} keeps trying to write, although nothing else changes. That keeps the server busy.",
            client=client,
        )


def is_ordinary_step(move: Move) -> bool:
    """Whether a client just takes its next step. All other moves are acts or faults, which the report mentions."""
    return isinstance(move, ClientMove) and move.step is ClientEvent.GO_ON


def acts_left(acts: Iterable[Act], moves: Sequence[Move]) -> list[Act]:
    """Return the acts (calls, and writes of another client) that are not among these moves, and are still to come."""
    return [act for act in acts if act not in moves]
