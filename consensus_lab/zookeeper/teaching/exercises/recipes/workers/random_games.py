"""Random games (test runs) for a student's masters and workers.

Faults at a fixed rate would hardly ever hit the code that recovers from a fault, because that code runs so seldom. So
the games count how often each place in the student's program has been reached, and interrupt a process most often at
the rarest places.

A *fault* hits the interrupted process itself: it loses a request, an answer or its session. That process then stays
paused during an *event*, which is something that happens elsewhere, such as a new task or the crash of another process.
Over time, each place gets every combination of a fault and an event.
"""

from collections import Counter
from functools import partial
from itertools import product
from typing import NamedTuple

from consensus_lab.zookeeper.teaching.exercises.recipes.game import ClientMove, Game, Move
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import CaseRandom
from consensus_lab.zookeeper.teaching.exercises.recipes.run import ClientEvent, RecipeRun
from consensus_lab.zookeeper.teaching.exercises.recipes.workers import MASTER, RESULTS, WORKER
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.cases import StageCase, Trouble
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.promises import LEDGERS, is_working, outside_do, running

MOST_RANDOM_MOVES = 190
"""After this many moves, a game is finished without further interruptions."""

# The events that a game can cause. The role names MASTER and WORKER also serve as events, and then mean that a process
# with that role crashes or loses its session.
NEW_TASK = "task"
DO_RETURNS = "return"  # a worker finishes its task: the callback `do` returns
PROCESS_STARTS = "start"
CONNECTION_BREAKS = "loss"


class _Place(NamedTuple):
    """A place in the student's program at which a process can be interrupted."""

    role: str
    call_stack: tuple[object, ...]
    request_type: type


class RandomGames:
    """Plays random games, and remembers from one game to the next what it has tried at each place."""

    def __init__(self, program: type, trouble: Trouble, seed: int) -> None:
        self.program = program
        self.trouble = trouble
        self.rng = CaseRandom(seed, size=1)  # size 1 allows the whole range of values
        self.case = StageCase(trouble, self.rng)

        # We use as many masters and workers as the stage allows. `mortal` lists the roles that may crash or lose their
        # session, and each of them gets one spare process.
        self.most_running = {MASTER: trouble.masters, WORKER: trouble.workers}
        roles = [MASTER] * trouble.masters + [WORKER] * trouble.workers + list(trouble.mortal)
        starts = self.case.assign_roles(sorted(roles))
        self.start_of = dict(zip(self.case.clients, starts, strict=True))  # the action that starts each client

        # What can happen while a process is paused. As an event, a role means that a process with this role fails.
        self.events = [NEW_TASK, DO_RETURNS, PROCESS_STARTS, *trouble.mortal]
        self.visits: Counter[_Place] = Counter()  # how often each place in the program has been reached
        # For each place, the pairs of a fault (or None) and an event that we have yet to try there.
        self.untried: dict[_Place, list[tuple[ClientEvent | None, str]]] = {}

    def play(self) -> Game:
        """Play one more game."""
        game = Game(self.program, self.case)
        # Most games begin with several processes and tasks.
        for _ in range(self.rng.choice((0, 2, 3, 3))):
            self._cause_event(game, PROCESS_STARTS)
            self._cause_event(game, PROCESS_STARTS)
            self._cause_event(game, NEW_TASK)

        # New tasks and new processes are listed twice, which makes them more likely.
        events = [*self.events, NEW_TASK, PROCESS_STARTS, CONNECTION_BREAKS]
        for _ in range(MOST_RANDOM_MOVES):  # This bound also ends a game in which no event is possible.
            if game.error is not None or len(game.moves) >= MOST_RANDOM_MOVES:
                break
            for _ in range(self.rng.choice((1, 1, 2, 3))):
                self._cause_event(game, self.rng.choice(events))
            self._run_with_interruptions(game, paused=())

        # One last task for each worker shows whether the master has forgotten any of them.
        game.make_moves(self.case.tasks[-self.trouble.workers :])
        self._run_with_interruptions(game, paused=())
        return game.finish()

    # -- steps and interruptions ---------------------------------------------------------------------------------------

    def _run_with_interruptions(self, game: Game, paused: tuple[str, ...]) -> None:
        """Let all clients but the `paused` ones take steps in a random order, until each waits or works on a task.

        Before each request, the client may be interrupted, with a higher chance at places that are seldom reached.
        """
        switch_chance = self.rng.choice((0.1, 1))  # how likely we are to draw a client anew after each step
        client = ""
        while game.error is None:
            # `outside_do` lists the clients that can take a step without finishing a task (the callback `do`).
            runnable = [other for other in outside_do(game.run) if other not in paused]
            if not runnable:
                return
            if client not in runnable or self.rng.random() < switch_chance:
                client = self.rng.choice(runnable)

            request = game.run.next_request(client)
            call_stack = game.run.lines(client)  # the current line in each of the student's running functions
            place = _Place(self.case.roles[client], call_stack, request_type=type(request))
            self.visits[place] += 1
            chance = self._interruption_chance(place, game.is_about_to_write(client), len(paused))
            may_interrupt = request is not None and len(game.moves) <= MOST_RANDOM_MOVES
            if may_interrupt and self.rng.random() <= chance:
                self._interrupt(game, client, place, paused)
            else:
                game.advance(client)

    def _interruption_chance(self, place: _Place, is_write: bool, paused_count: int) -> float:
        """Return the probability of an interruption. It falls with the square root of the visits to this place."""
        weight = 2 if is_write else 1
        chance: float = min(0.7, weight / self.visits[place] ** 0.5)
        chance /= 3.0**paused_count  # An interruption during another one is possible, but less likely.
        masters_may_fail = MASTER in self.trouble.mortal
        if place.role == WORKER and masters_may_fail:
            chance /= 3  # This stage is about the masters, and the workers have had a stage of their own.
        return chance

    def _interrupt(self, game: Game, client: str, place: _Place, paused: tuple[str, ...]) -> None:
        """Interrupt a client at this place in its program, with a fault and an event not yet tried together there.

        The fault hits this client, which may for example lose an answer. The client then stays paused while the event
        happens elsewhere, such as a new task. A few more events may follow.
        """
        if not self.untried.get(place):
            self.untried[place] = self._shuffled_combinations(place.role)
        fault, event = self.untried[place].pop()
        if fault is not None:
            game.move(ClientMove(fault, client))

        extra_count = self.rng.choice((0, 0, 1, 3))
        extra_events = self.rng.choices(self.events, k=extra_count)
        now_paused = (*paused, client)
        self._run_with_interruptions(game, now_paused)
        for next_event in (event, *extra_events):
            self._cause_event(game, next_event, spared=client)
            self._run_with_interruptions(game, now_paused)

    def _shuffled_combinations(self, role: str) -> list[tuple[ClientEvent | None, str]]:
        """All pairs of an event and a fault that this role may suffer, in a random order.

        None means a pause without a fault. It is listed twice, so that it is tried more often.
        """
        faults: list[ClientEvent | None] = [None]
        if self.trouble.losses:
            faults += [ClientEvent.LOSE_ANSWER, ClientEvent.LOSE_REQUEST]
        faults.append(None)
        if role in self.trouble.mortal:  # in this stage, processes with this role may fail
            faults.append(ClientEvent.EXPIRE)
        combinations = list(product(faults, self.events))
        return self.rng.sample(combinations, len(combinations))

    # -- events --------------------------------------------------------------------------------------------------------

    def _cause_event(self, game: Game, event: str, spared: str = "") -> None:
        """Let an event happen, but not to the `spared` client. If that is impossible, let a worker finish its task."""
        run = game.run
        clients = [client for client in run.latest if client != spared]  # all that have started and not crashed
        moves = self._moves_for(run, event, clients)
        if not moves:  # let a worker finish its task instead; `run.latest` has each client's running call
            moves = [ClientMove(ClientEvent.GO_ON, client) for client in clients if is_working(run.latest[client])]
        if moves:
            game.move(self.rng.choice(moves))

    def _moves_for(self, run: RecipeRun, event: str, clients: list[str]) -> list[Move]:
        """Return the moves that would each cause this event. Only the given `clients` may suffer a fault.

        The list is empty if the event is impossible, and also for DO_RETURNS, which `_cause_event` handles itself.
        """
        roles = self.case.roles
        unstarted = [client for client in roles if client not in run.latest and client not in run.crashed]
        if event == PROCESS_STARTS:
            return [self.start_of[client] for client in unstarted if self._has_vacancy(run, roles[client])]
        if event == NEW_TASK:
            return self._new_task(run)
        if event == CONNECTION_BREAKS and self.trouble.losses:
            return [ClientMove(ClientEvent.LOSE_REQUEST, client) for client in clients]
        is_failure_of_process = event in self.trouble.mortal  # such an event is the name of a role
        if is_failure_of_process:
            role = event
            # A crashed process never comes back, so a crash needs a process that can replace it.
            has_replacement = any(roles[client] == role for client in unstarted)
            fault = ClientEvent.CRASH if has_replacement and self.rng.random() < 0.4 else ClientEvent.EXPIRE
            return [ClientMove(fault, client) for client in clients if roles[client] == role]
        return []

    def _has_vacancy(self, run: RecipeRun, role: str) -> bool:
        """Whether fewer processes have this role than the stage allows."""
        return len(running(run, role)) < self.most_running[role]

    def _new_task(self, run: RecipeRun) -> list[Move]:
        """Return a list with the move that submits a new task. It is empty if more tasks are open than workers run."""
        submitted_count = len(LEDGERS[run].tasks)  # a run's ledger records all tasks that were submitted
        open_count = submitted_count - len(run.tree.children(RESULTS))
        if open_count > len(running(run, WORKER)):
            return []
        first_letter = self.rng.choice("tsu")  # so that sorting tasks by name gives no order of arrival
        return [
            partial(self.case.submits, task=f"{first_letter}{submitted_count + 1}", data=b"job%d" % submitted_count)
        ]
