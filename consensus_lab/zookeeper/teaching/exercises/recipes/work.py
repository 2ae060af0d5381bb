"""The tests of recipes that hand out work: commands that every worker does, and queues of elements.

Each class draws test cases, and checks the recipe in them. `promise.Requirement` explains the methods they override.
"""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, NamedTuple

from consensus_lab.grading.promises import due
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    NodeExistsError,
    NoNodeError,
    SessionExpiredError,
    ZookeeperError,
)
from consensus_lab.zookeeper.recipes.exactly_once import number
from consensus_lab.zookeeper.recipes.queues import entries
from consensus_lab.zookeeper.teaching.exercises.recipes import demands
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import (
    Act,
    CaseRandom,
    Race,
    Requirement,
    brief,
    must_return,
)
from consensus_lab.zookeeper.teaching.exercises.recipes.run import Change, Node, RecipeCall, RecipeRun, Tree
from consensus_lab.zookeeper.teaching.simulation.called import Caller
from consensus_lab.zookeeper.teaching.simulation.messages import Create, CreateMode, Delete, SetData

# -- recipes that are given a callback `do` ----------------------------------------------------------------------------
# Our `do` records what happens in `call.notes`. The first note is the tuple of its arguments. These words can follow:

DONE = "done"  # `do` has returned
FAILED = "failed"  # `do` has raised its error
PASSED_ON = "passed on"  # the recipe has raised that same error
COPIED = "copied"  # the recipe has raised a new error of the same class


class WorkFailed(Exception):
    """An error of `do` whose class a recipe cannot know."""


ZOOKEEPER_ERRORS = (ConnectionLoss, NoNodeError, SessionExpiredError, NodeExistsError, BadVersionError, ZookeeperError)
"""Errors that `do` may raise if it uses ZooKeeper itself. The recipe must not mistake them for its own errors."""
ERRORS = (None, WorkFailed, *ZOOKEEPER_ERRORS, ValueError, KeyError, TimeoutError, RuntimeError, AssertionError)
"""What `do` can raise; None means that it succeeds. A `Call` holds only plain values, so it has an index into this."""
NO_ERROR = 0  # the index of None in ERRORS
WORK_FAILED = 1  # the index of WorkFailed


class _Works(Caller):
    """Gives the recipe a `do` that takes a while, and notes what happens to it. Stored traces name this class."""

    async def _with_do(self, method: Callable[..., Awaitable[object]], error_index: int) -> None:
        """Call a method of the student's recipe with a callback `do` that raises `ERRORS[error_index]`, if any.

        `self.notes` records the arguments of `do`, how `do` has ended, and what the recipe has done with its error.
        """
        error_class = ERRORS[error_index]
        error_of_do = error_class() if error_class else None

        async def do(*arguments: object) -> None:
            self.notes.append(arguments)
            await self.zk.sleep(0.1)
            if error_of_do is not None:
                self.notes.append(FAILED)
                raise error_of_do
            self.notes.append(DONE)

        try:
            await method(do)
        except Exception as raised:
            is_same_class_as_error_of_do = FAILED in self.notes and type(raised) is error_class
            if raised is error_of_do:
                self.notes.append(PASSED_ON)
            elif is_same_class_as_error_of_do and not isinstance(raised, ZookeeperError):
                # The recipe has made a new error of the same class. We cannot conclude that for ZooKeeper's errors,
                # because the recipe's own requests can raise those, too.
                self.notes.append(COPIED)
            else:
                raise

    async def do_next(self, worker: Any, error_index: int) -> None:
        await self._with_do(worker.do_next, error_index)

    async def work(self, queue: Any, error_index: int) -> None:
        await self._with_do(queue.work, error_index)


class _WithDo(Requirement):
    """A call does one piece of work by awaiting `do`. If `do` raises an error, the call passes it on."""

    caller = _Works

    def works(self, client: str, method: str, fails: int) -> Act:
        """Return an action in which a client calls this method of the recipe with a callback `do`.

        `fails` is the index in ERRORS of the error that `do` raises, or NO_ERROR.
        """
        error_class = ERRORS[fails]
        if error_class is None:
            shown = f"{method}(do)"
        elif error_class is WorkFailed:  # No handout names this class.
            shown = tr("{method}(do) with a do that raises an error of its own", method=method)
        else:
            shown = tr("{method}(do) with a do that raises {error}", method=method, error=error_class.__name__)
        return self.calls(client, method, fails, shown=shown)

    def each_error(self, method: str, work: Act) -> list[list[Act]]:
        """Return a list with one test case: a piece of work fails with each error in turn, and then succeeds.

        `work` is the action that adds this piece of work, and `method` is the recipe's method that does it.
        """
        failing_calls = [self.works("c1", method, error_index) for error_index in range(NO_ERROR + 1, len(ERRORS))]
        return [[work, *failing_calls, self.works("c1", method, NO_ERROR)]]

    def goes_on(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check after every move that the recipe has called `do` at most once. Each call of `do` has noted a tuple."""
        calls_of_do = [note for note in call.notes if isinstance(note, tuple)]
        if len(calls_of_do) > 1:
            call.fail(
                "{client} called do a second time. One call does one piece of work.", must="{client} calls do only once"
            )

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check a call that has ended: it must have awaited `do`, and must have passed on the very error of `do`."""
        do_has_ended = len(call.notes) >= 2  # The first note has its arguments, and the second says how it ended.
        if not do_has_ended:
            call.fail(
                "{client} returned without awaiting do. The work is not done.",
                must="{client} calls and awaits do before it returns",
            )
        if COPIED in call.notes:
            call.fail(
                "{client} raised a new error of the same class instead of the one that do raised. Its caller needs "
                "the original error, with all the information that it carries. A bare raise passes it on.",
                must="{client} raises the same error that do raised",
            )
        if FAILED in call.notes and PASSED_ON not in call.notes:
            call.fail(
                "{client} swallowed the error that do raised. Its caller believes that the work succeeded.",
                must="{client} raises the same error that do raised",
            )


def _draw_builtin_or_zookeeper_error(rng: CaseRandom) -> int:
    """Draw an index into ERRORS, for any error except our own WorkFailed."""
    return rng.count(WORK_FAILED + 1, len(ERRORS) - 1)


def _create_and_delete(run: RecipeRun, path: str) -> bool:
    """Wake the clients that watch the parent of `path`, without changing its children."""
    if path in run.tree:
        return False
    return run.write(tr("{path} is created and immediately deleted", path=path), Create(path), Delete(path))


# -- commands ----------------------------------------------------------------------------------------------------------


class DoesEachCommand(_WithDo):
    """A worker does each command in order, and notes its progress afterward.

    The commands are sequential children of `path`. The progress is the number of the last command that is done.
    `next_command()` returns the first command after the progress, and `do_next(do)` does that command.
    """

    usual_path = "/commands"
    most_clients = 1

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: calls of the worker, while others add commands, note progress and delete old commands."""
        # If the path is not the handout's, change the other names too, so that a recipe cannot have them built in.
        if self.path == self.usual_path:
            self.progress_parent = "/progress"
            worker = "worker"
        else:
            self.progress_parent = "/how-far"
            worker = "web_1"
        self.progress_path = f"{self.progress_parent}/{worker}"
        self.made_with = (self.path, self.progress_parent, worker)  # the arguments of the recipe's constructor

        # Only the number at the end of a command's name gives its place. The prefix can be anything.
        avoids_unusual_names = "words" in rng.plain  # the grader is finding out whether a failure needs such names
        separator = "-" if avoids_unusual_names else ""
        unusual_prefixes = [word + separator for word in rng.words(3)]
        prefixes = ["command-", "command-", *unusual_prefixes]

        def draw_command() -> Act:
            gap = rng.pick((0, 0, 0, 1, 8))  # how many sequence numbers are skipped before this command
            return partial(self.other_gives, prefix=rng.pick(prefixes), text=rng.data(b"copy"), gap=gap)

        # `pick` gives its first value in the simplest case. A repeated value is more likely.
        initial_commands = rng.pick((0, 1, 0, 2, 3, 4))
        self.given = [draw_command() for _ in range(initial_commands)]  # what happens before the first call
        self.given += [self.other_does] * rng.count(0, 2)  # some of the initial commands are done already

        other_acts: list[Act] = []
        for _ in range(rng.pick((1, 2, 4, 8))):
            options: list[Act] = [draw_command(), draw_command(), self.other_does, self.other_clears]
            other_acts.append(rng.pick(options))
        call_count = rng.count(2, 4)
        calls = [self._draw_call(rng) for _ in range(call_count)]
        other_acts.append(draw_command())
        self.mix(rng, calls, other_acts)  # interleaves both lists into `self.acts`

    def _draw_call(self, rng: CaseRandom) -> Act:
        """Draw a call of `next_command` or of `do_next`."""
        calls_next_command = rng.pick((False, False, True))
        other_error = _draw_builtin_or_zookeeper_error(rng)
        error_index = rng.pick((NO_ERROR, NO_ERROR, NO_ERROR, NO_ERROR, WORK_FAILED, other_error))
        if calls_next_command:
            return self.calls("c1", "next_command")
        return self.works("c1", "do_next", error_index)

    def edge_cases(self) -> list[list[Act]]:
        """An empty command fails with each error. Or it fails once, and gets another text before the second try."""
        add_command = partial(self.other_gives, prefix="command-", text=b"", gap=0)
        # The commands' sequence numbers begin at `self.age`.
        replace_command = partial(RecipeRun.remake, path=f"{self.path}/command-{self.age:010d}", data=b"again")
        failing_call = self.works("c1", "do_next", WORK_FAILED)
        second_try = self.works("c1", "do_next", NO_ERROR)
        cases = self.each_error("do_next", add_command)
        cases.append([add_command, failing_call, replace_command, second_try])
        return cases

    def begin(self, run: RecipeRun) -> None:
        self.create(run, self.path)
        run.write("", Create(self.progress_parent))  # the empty text leaves this setup out of the report

    def progress(self, tree: Tree) -> bytes:
        """Return the number of the last command that is noted as done, as text. It is -1 at the beginning."""
        return tree.data(self.progress_path) or b"-1"

    def _is_done(self, tree: Tree, command: str) -> bool:
        return number(command) <= int(self.progress(tree))

    def next_in(self, tree: Tree) -> str | None:
        """Return the name of the first command that is not done in this tree, or None."""
        open_commands = [command for command in tree.children(self.path) if not self._is_done(tree, command)]
        return min(open_commands, key=number, default=None)

    def other_gives(self, run: RecipeRun, prefix: str, text: bytes, gap: int) -> bool:
        """Let another client add a command, after `gap` sequence numbers have been skipped."""
        run.age(self.path, gap)
        name = f"{prefix}{run.next_sequence_number(self.path):010d}"
        clause = tr("{name} is given with the text {text}", name=name, text=brief(text))
        return run.write(clause, Create(f"{self.path}/{prefix}", CreateMode.PERSISTENT_SEQUENTIAL, text))

    def other_does(self, run: RecipeRun) -> bool:
        """Between two calls, let another client act as this worker, and record the next command as done.

        Like every action of a test case, this returns False if it is not possible now.
        """
        command = self.next_in(run.tree)
        if command is None or not all(call.ended for call in run.calls):
            return False
        done = number(command)
        clause = tr("another client records {done}", done=done)
        if self.progress_path in run.tree:
            return run.write(clause, SetData(self.progress_path, data=b"%d" % done))
        return run.write(clause, Create(self.progress_path, data=b"%d" % done))

    def other_clears(self, run: RecipeRun) -> bool:
        """Let another client delete the oldest command that is done."""
        done_commands = [command for command in run.tree.children(self.path) if self._is_done(run.tree, command)]
        if not done_commands:
            return False
        oldest = done_commands[0]
        return run.write(tr("{name} is deleted", name=oldest), Delete(f"{self.path}/{oldest}"))

    def overtake(self, run: RecipeRun) -> bool:
        """Create a command and delete it at once, which wakes the waiting worker although there is nothing to do."""
        return _create_and_delete(run, f"{self.path}/command-0000000000")

    def due(self, run: RecipeRun, call: RecipeCall) -> str | None:
        """Return the name of the command that this call must find, or None if there has been no command to do.

        That is the next command in the earliest tree during the call that had one.
        """
        for tree in call.trees:  # all states of the tree since the call began
            command = self.next_in(tree)
            if command:
                return command
        return None

    def goes_on(self, run: RecipeRun, call: RecipeCall) -> None:
        """When `do` has just been called, check that it got the number and the text of the right command."""
        super().goes_on(run, call)
        was_do_called = bool(call.notes)  # the first note holds the arguments of `do`
        is_checked_already = bool(call.seen)
        if not was_do_called or is_checked_already:
            return
        command = self.due(run, call)
        call.seen.append(command)  # This marks the call as checked.
        expected_arguments = None
        if command:
            expected_arguments = (number(command), run.tree.data(f"{self.path}/{command}"))
        actual_arguments = call.notes[0]  # our `do` has recorded its arguments there
        if expected_arguments is None:
            call.fail(
                "it called do{given}, although no command is left to do.",
                _demand_of_next(call, None),
                given=brief(actual_arguments),
                plainly=tr("Your worker executed a command when it should have waited."),
            )
        if actual_arguments != expected_arguments:
            call.fail(
                "it called do{given}, but the next command is {right}. Every command must be executed, in order.",
                _demand_of_next(call, expected_arguments),
                given=brief(actual_arguments),
                right=brief(expected_arguments),
                plainly=tr("Your worker did not give do the next command."),
            )

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: it may only store the number of a command that `do` has finished."""
        if change.before.children(self.path) != change.after.children(self.path):
            call.fail(
                "it changed the commands. The other workers must also execute them.",
                must="{client} leaves the children of {path} unchanged",
                path=self.path,
            )
        progress = self.progress(change.after)  # the stored number of the last command that is done, as bytes
        if progress == self.progress(change.before):
            return
        if DONE in call.notes and progress != b"%d" % _number_given_to_do(call):  # DONE: `do` has returned
            call.fail(
                "it finished command {done}, but recorded {noted}.",
                must="{client} records {done} before it returns",
                done=_number_given_to_do(call),
                noted=progress.decode(errors="replace"),
                plainly=tr("Your worker recorded the wrong progress."),
            )
        if DONE not in call.notes:
            call.fail(
                "it recorded {noted} before finishing that command. If it crashed now, nobody would execute the "
                "command.",
                must="{client} records a command's number only after do has finished that command",
                noted=progress.decode(errors="replace"),
                plainly=tr("Your worker can lose a command."),
            )
        if change.after[self.progress_path].owner:
            call.fail(
                "it created an ephemeral node. The progress is lost when the worker crashes.",
                demands.is_persistent(self.progress_path),
            )

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check that `next_command` has returned the right command, or that `do_next` has stored its progress."""
        if call.method == "next_command":
            command = self.due(run, call)
            if call.result is None or call.result != command:
                call.fail(
                    "it returned {result}, but the next command is {right}. Every command must be executed, in order.",
                    _demand_of_next(call, command),
                    result=brief(call.result),
                    right=brief(command),
                    plainly=tr("Your worker did not return the next command."),
                )
            return
        super().returned(run, call)
        if DONE in call.notes:  # the callback `do` has returned without an error
            done = _number_given_to_do(call)
            if self.progress(run.tree) != b"%d" % done:
                call.fail(
                    "it executed command {done} but did not record that. It will execute the command again.",
                    demands.holds_number(self.progress_path, done),
                    must="{client} records {done} before it returns",
                    done=done,
                    plainly=tr("Your worker's progress was lost."),
                )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When the call waits and nothing more happens, all commands must be done."""
        command = self.next_in(run.tree)
        if command:
            call.fail(
                "it is still waiting, although {name} exists. If no other command arrives, it waits forever.",
                must="{client} finds {name} and stops waiting",
                name=command,
                plainly=tr("Your worker missed a command."),
            )


def _demand_of_next(call: RecipeCall, command: object) -> due.Demand:
    """Demand that the worker goes on with this command, or that it waits if there is none."""
    if command is None:
        return due.does(tr("{client} waits, because no command is left to do", client=call.client))
    return due.does(tr("{client} continues with the next command, {right}", client=call.client, right=brief(command)))


def _number_given_to_do(call: RecipeCall) -> int:
    """Return the number of the command with which the recipe has called `do(number, text)`."""
    arguments = call.notes[0]
    command_number: int = arguments[0]
    return command_number


# -- queues ------------------------------------------------------------------------------------------------------------

USUAL_PRIORITY = 100


class _Element(NamedTuple):
    """An element of a queue. A lower number as its priority puts it further ahead."""

    data: bytes
    priority: int = USUAL_PRIORITY


def _add_elements(run: RecipeRun, path: str, elements: list[_Element]) -> bool:
    """Let another client add these elements to the queue at `path`, in one transaction."""
    descriptions = []
    creates = []
    for data, priority in elements:
        descriptions.append(tr("{data} with priority {priority}", data=brief(data), priority=priority))
        creates.append(Create(f"{path}/entry-{priority:03d}-", CreateMode.PERSISTENT_SEQUENTIAL, data))
    return run.write(tr("another client adds {elements}", elements=tr(", ").join(descriptions)), *creates)


def _action_to_add(path: str, *elements: _Element) -> Act:
    """Return the act in which another client adds these elements."""
    return partial(_add_elements, path=path, elements=list(elements))


def _draw_action_to_add(rng: CaseRandom, path: str, count: int = 1) -> Act:
    """Return an act in which another client adds this many random elements."""
    elements = []
    for _ in range(count):
        priority = rng.pick((USUAL_PRIORITY, USUAL_PRIORITY, USUAL_PRIORITY, 0, 99, 999))
        elements.append(_Element(rng.data(b"picture"), priority))
    return _action_to_add(path, *elements)


ONE_ELEMENT = (_Element(b"a"),)
TWO_EQUAL_ELEMENTS = (_Element(b"a"), _Element(b"a"))
TWO_DIFFERENT_ELEMENTS = (_Element(b"a"), _Element(b"b"))


class TakesTheFirst(Requirement):
    """`get()` deletes exactly one element, the first, and returns its data. It waits only while the queue is empty.

    `call.seen` holds the data of the element that a call has deleted.
    """

    usual_path = "/queue"

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: the initial elements, calls of `get`, and another client that adds and takes elements."""
        # `pick` gives its first value in the simplest case. A repeated value is more likely.
        initial_length = rng.pick((1, 0, 0, 2, 3, 4))
        self.given = [_draw_action_to_add(rng, self.path) for _ in range(initial_length)]  # the setup
        has_foreign_child = rng.pick((False, False, True))
        if has_foreign_child:
            self.given.append(self.other_adds_something)

        act_count = rng.pick((1, 2, 3, 4, 5))
        actions = [rng.pick(("take", "put one", "put one", "put two", "take", "take")) for _ in range(act_count)]
        other_acts: list[Act] = []
        for action in actions:
            if action == "take":
                other_acts.append(self.other_takes)
            else:
                other_acts.append(_draw_action_to_add(rng, self.path, count=1 if action == "put one" else 2))
        other_acts += [self.overtake] * rng.pick((0, 0, 0, 0, 1, 1, 4))  # each adds an element and removes one

        calls = [self.calls(client, "get") for client in self.callers(rng)]
        other_acts.append(_draw_action_to_add(rng, self.path))
        self.mix(rng, calls, other_acts)  # interleaves both lists into `self.acts`

    def edge_cases(self) -> list[list[Act]]:
        """The queue has a child that is no element, and the second element is replaced after the first is taken."""
        fill_queue = _action_to_add(self.path, *TWO_DIFFERENT_ELEMENTS)
        second_element = f"{self.path}/entry-100-{self.age + 1:010d}"  # the queue's numbers begin at `self.age`
        replace_element = partial(RecipeRun.remake, path=second_element, data=b"again")
        first_get = self.calls("c1", "get")
        second_get = self.calls("c1", "get")
        return [[fill_queue, self.other_adds_something, first_get, replace_element, second_get]]

    def races(self) -> list[Race]:
        """Two clients call `get` at the same time. The queue has one element, two equal or two different ones."""
        races = []
        for elements in (ONE_ELEMENT, TWO_EQUAL_ELEMENTS, TWO_DIFFERENT_ELEMENTS):
            calls = [self.calls("c1", "get"), self.calls("c2", "get")]
            races.append(Race(given=[_action_to_add(self.path, *elements)], acts=calls))
        return races

    def bursts(self) -> list[Race]:
        """During a `get`, another client takes and adds elements. The queue begins empty, or with two elements."""
        acts: list[Act] = [
            self.calls("c1", "get"),
            self.other_takes,
            _action_to_add(self.path, _Element(b"next")),
            _action_to_add(self.path, _Element(b"urgent", priority=0)),
        ]
        equal_priorities = _action_to_add(self.path, *TWO_DIFFERENT_ELEMENTS)
        extreme_priorities = _action_to_add(self.path, _Element(b"a", priority=0), _Element(b"b", priority=999))
        return [Race([], acts), Race([equal_priorities], acts), Race([extreme_priorities], acts)]

    def elements(self, tree: Tree) -> dict[str, Node]:
        """Return the elements by name, in the order in which they must be taken."""
        children = tree.children(self.path)
        element_names = entries(list(children))  # sorted by priority and age, and without other children
        return {name: children[name] for name in element_names}

    def _first_element(self, tree: Tree) -> str | None:
        """Return the name of the element at the head of the queue, or None if the queue is empty."""
        names = list(self.elements(tree))
        return names[0] if names else None

    def other_adds_something(self, run: RecipeRun) -> bool:
        """Give the queue a child that is not an element."""
        return run.write(tr("the queue has a child that is not an element"), Create(f"{self.path}/config"))

    def other_takes(self, run: RecipeRun) -> bool:
        """Let another client take the first element."""
        name = self._first_element(run.tree)
        if name is None:
            return False
        return run.write(tr("another client takes the first element"), Delete(f"{self.path}/{name}"))

    def overtake(self, run: RecipeRun) -> bool:
        """Take the first element before the recipe can, and add a new one. On an empty queue, only wake the recipe."""
        if not self.elements(run.tree):
            return _create_and_delete(run, f"{self.path}/entry-100-0000000000")
        _add_elements(run, self.path, [_Element(b"next")])
        return self.other_takes(run)

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: a call may delete only one element, which must have been first in the queue.

        `call.seen` records the data of the element that the call has deleted.
        """
        foreign_child = f"{self.path}/config"
        if foreign_child in change.before and foreign_child not in change.after:
            call.fail(
                "{client} deleted a child that is not an element. That child does not belong to the queue.",
                demands.stays(foreign_child),
            )

        before = self.elements(change.before)
        after = self.elements(change.after)
        deleted = [name for name in before if name not in after]
        for name in deleted:
            if call.seen:
                call.fail(
                    "{client} deleted the element {data} and then another. It returns only one, so the other is lost.",
                    demands.stays(f"{self.path}/{name}"),
                    must="{client} deletes only one element",
                    data=brief(call.seen[0]),
                    plainly=tr("Your consumer lost a job."),
                )
            # The recipe's list of children may be stale by now, so the element need only have been first at some time.
            heads_during_call = [self._first_element(tree) for tree in (change.before, *call.trees)]
            if name not in heads_during_call:
                call.fail(
                    "{client} took {name}, although {first} was ahead of it. The elements are not taken in order.",
                    demands.stays(f"{self.path}/{name}"),
                    must="{client} takes the first element, which is {first}",
                    name=name,
                    first=self._first_element(change.before),
                    plainly=tr("Your consumer took a job out of turn."),
                )
            call.seen.append(before[name].data)

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check that `get` has returned the data of the element that it deleted, which `wrote` put into `call.seen`."""
        must_return(call, bytes)
        if not call.seen:
            call.fail(
                "{client} returned {result} without deleting an element. Another client may get the same element.",
                must="{client} returns only an element that it has deleted itself",
                result=brief(call.result),
                plainly=tr("Your consumer can take the same job as another one."),
            )
        deleted_data = call.seen[0]
        if call.result != deleted_data:
            call.fail(
                "{client} deleted the element {data}, but returned {result}. That element is lost.",
                must="{client} returns {data}, which it has deleted",
                data=brief(deleted_data),
                result=brief(call.result),
                plainly=tr("Your consumer lost a job."),
            )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When the call waits and nothing more happens, it must have deleted nothing, and the queue must be empty."""
        has_deleted_an_element = bool(call.seen)
        if has_deleted_an_element:
            call.fail(
                "{client} deleted the element {data} but is waiting for another. The deleted element is lost.",
                must="{client} returns {data}, which it has deleted",
                data=brief(call.seen[0]),
                plainly=tr("Your consumer lost a job."),
            )
        if self.elements(run.tree):
            call.fail(
                "{client} is still waiting, although the queue has an element. If no other element arrives, it waits "
                "forever.",
                must="{client} finds the element and stops waiting",
            )


class LosesNoWork(_WithDo):
    """`work(do)` marks an element, and gives its data to `do`. It deletes the element only if `do` has succeeded.

    The elements are the children of `entries`. A mark is an ephemeral child of `taken` with the name of its element,
    and none may be left when the call ends. `call.seen` holds the marks that the client had while `do` was running.
    """

    usual_path = "/queue"
    most_clients = 2

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: the initial elements, calls of `work` whose `do` may fail, and elements added later."""
        self.entries = f"{self.path}/entries"
        self.taken = f"{self.path}/taken"
        initial_length = rng.pick((1, 0, 1, 2))
        self.given = [_draw_action_to_add(rng, self.entries) for _ in range(initial_length)]

        error_indices = (NO_ERROR, WORK_FAILED, NO_ERROR, _draw_builtin_or_zookeeper_error(rng))
        callers = self.callers(rng, most_more=1)  # each client once, and perhaps one of them again
        calls = [self.works(client, "work", rng.pick(error_indices)) for client in callers]
        put_count = rng.count(0, 2)
        later_puts = [_draw_action_to_add(rng, self.entries) for _ in range(put_count)]
        self.mix(rng, calls, later_puts)  # interleaves both lists into `self.acts`

    def edge_cases(self) -> list[list[Act]]:
        """An empty element fails with each error. Or it fails once, and gets other data before the second try."""
        add_element = _action_to_add(self.entries, _Element(b""))
        replace_element = partial(RecipeRun.remake, path=f"{self.entries}/entry-100-0000000000", data=b"again")
        failing_call = self.works("c1", "work", WORK_FAILED)
        second_try = self.works("c1", "work", NO_ERROR)
        cases = self.each_error("work", add_element)
        cases.append([add_element, failing_call, replace_element, second_try])
        return cases

    def races(self) -> list[Race]:
        """Two clients call `work` at the same time, on a queue with two equal or two different elements."""
        calls = [self.works("c1", "work", NO_ERROR), self.works("c2", "work", NO_ERROR)]
        return [
            Race(given=[_action_to_add(self.entries, *TWO_EQUAL_ELEMENTS)], acts=calls),
            Race(given=[_action_to_add(self.entries, *TWO_DIFFERENT_ELEMENTS)], acts=calls),
        ]

    def begin(self, run: RecipeRun) -> None:
        self.create(run, self.path)
        run.write("", Create(self.entries), Create(self.taken))  # the empty text leaves this setup out of the report

    def goes_on(self, run: RecipeRun, call: RecipeCall) -> None:
        """While `do` is running, the client must have exactly one mark, for the element whose data `do` was given.

        A mark is an ephemeral child of `self.taken`, by which a client reserves the element of the same name.
        """
        super().goes_on(run, call)
        do_is_running = len(call.notes) == 1  # `do` has noted its arguments, but not its end
        if not do_is_running or not run.session(call.client):
            return
        marks = run.owned(call.client, self.taken)
        call.seen = marks  # for the checks in `wrote` and `returned`
        arguments_of_do = call.notes[0]
        marked_data = tuple(run.tree.data(f"{self.entries}/{name}") for name in marks)
        if len(marks) != 1 or marked_data != arguments_of_do:
            call.fail(
                "{client} is in do{given} but has not marked exactly this element. Another client may also get it.",
                must="while do runs, {client} has exactly one ephemeral node below {taken}, named after the "
                "element that do was given",
                taken=self.taken,
                given=brief(arguments_of_do),
                plainly=tr("Your consumer did not reserve its job correctly."),
            )

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: it may delete only the element that it has marked, after `do` has succeeded."""
        deleted = change.before.children(self.entries).keys() - change.after.children(self.entries).keys()
        marked = set(call.seen)
        finished = marked if DONE in call.notes else set()
        if deleted and deleted != finished:
            call.fail(
                "{client} deleted an element whose work is not done. Nobody else can do it now, so it may be lost.",
                *[demands.stays(f"{self.entries}/{name}") for name in sorted(deleted - finished)],
                must="{client} deletes an element only after do has succeeded with it",
                plainly=tr("Your consumer can lose a job."),
            )

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check a call that has ended: its mark must be gone, and so must its element if `do` has succeeded."""
        super().returned(run, call)
        if run.owned(call.client, self.taken):
            call.fail(
                "{client} has finished but keeps its mark. While its session is alive, no client can take that "
                "element.",
                *[demands.is_gone(f"{self.taken}/{name}") for name in run.owned(call.client, self.taken)],
                must="{client} deletes its mark before the call ends",
                plainly=tr("Your consumer did not hand back a job that had failed.") if FAILED in call.notes else "",
            )
        if DONE in call.notes and run.session(call.client):
            finished_element = f"{self.entries}/{call.seen[0]}"  # `seen` has the name that the client had marked
            if finished_element in run.tree:
                call.fail(
                    "{client} left a finished element in the queue. It will be processed again.",
                    demands.is_gone(finished_element),
                    must="{client} deletes the element after do has succeeded",
                )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When the call waits and nothing more happens, it must hold no element, and none may be free to take."""
        has_found_work = call.notes or run.owned(call.client, self.taken)  # it has called `do`, or marked an element
        if has_found_work:
            super().waits(run, call)  # This fails, because the client has nothing to wait for.
        unmarked = run.tree.children(self.entries).keys() - run.tree.children(self.taken).keys()
        if unmarked:
            call.fail(
                "{client} is still waiting, although the queue has an element. If no other element arrives, it waits "
                "forever.",
                must="{client} finds the element and stops waiting",
            )
