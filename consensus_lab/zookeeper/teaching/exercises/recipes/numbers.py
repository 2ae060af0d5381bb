"""The tests of recipes that keep a number in a node: a counter, unique numbers, loads, and a worker's progress.

Each class draws test cases, and checks the recipe in them. `promise.Requirement` explains the methods they override.
"""

import re
from functools import partial
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.teaching.exercises.recipes import demands
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import (
    MOST_AGE,
    Act,
    Broken,
    CaseRandom,
    Race,
    Requirement,
    brief,
    must_return,
)
from consensus_lab.zookeeper.teaching.exercises.recipes.run import Change, RecipeCall, RecipeRun, Tree, broken
from consensus_lab.zookeeper.teaching.simulation.messages import Create, SetData


def number_in(tree: Tree, path: str, *, may_be_empty: bool = False) -> int:
    """Return the number that a node holds as text. Raises Broken if the node is gone or holds something else."""
    data = tree.data(path)
    if data is None:
        raise Broken(tr("it deleted {path}. The number in this node is lost.", path=path), demands.stays(path))
    if may_be_empty and not data:
        return 0
    if not re.fullmatch(rb"-?\d+", data):
        unreadable = "The node {path} now holds {data}. Other clients expect a number there, written as text."
        reason = tr(unreadable, data=brief(data), path=path)
        raise broken(tr("Your client wrote data that others cannot read."), reason, demands.holds_any_number(path))
    return int(data)


class _Addition(NamedTuple):
    """A write that has changed the counter."""

    old: int
    new: int


class CountsOnce(Requirement):
    """`add(amount)` changes the counter once, by that amount, and returns the total that it wrote.

    `call.seen` holds the `_Addition` of a call, once it has made one.
    """

    usual_path = "/counter"
    others_add_more = 0  # by how much another client's amounts exceed those of the recipe

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: the counter's initial data, the calls of `add`, and the additions of another client."""
        initial_values = (b"10", b"", b"%d" % rng.number(), b"%d" % rng.number(), b"-3")
        self.start = rng.pick(initial_values)
        # Most amounts are equal. A recipe that has lost an answer then cannot tell from the total whose write it was.
        usual_amount = rng.pick((5, 1, 1))

        def draw_amount() -> int:
            return rng.pick([usual_amount] * 4 + [rng.number(), -usual_amount, 0])

        # An "act" is one event of the case. `self.calls` makes the act in which a client calls a method.
        calls = [self.calls(client, "add", draw_amount()) for client in self.callers(rng)]
        other_count = rng.count(1, 3)
        other_amounts = [draw_amount() + self.others_add_more for _ in range(other_count)]
        other_acts = [partial(self.other_adds, amount=amount) for amount in other_amounts]
        self.mix(rng, calls, other_acts)  # interleaves both lists into `self.acts`

    def edge_cases(self) -> list[list[Act]]:
        """The amount is zero, the total reaches zero and falls below it, or the node is replaced between two calls."""

        def add(amount: int) -> Act:
            return self.calls("c1", "add", amount)

        replace_node = partial(RecipeRun.remake, path=self.path, data=b"70")
        return [
            [add(0), add(5)],
            [add(-10), add(0), add(-3)],
            [add(5), replace_node, add(5)],
        ]

    def races(self) -> list[Race]:
        """c1 adds 5, while its rival c2 adds the same amount, another amount, or one that cancels c1's."""
        races = []
        for rival_amount in (5, 1, -5):
            calls = [self.calls("c1", "add", 5), self.calls("c2", "add", rival_amount)]
            races.append(Race(given=(), acts=calls))
        return races

    def begin(self, run: RecipeRun) -> None:
        """Create the counter's node with its initial data."""
        initial_text = self.start.decode() if self.start else repr(self.start)  # empty data is shown as b''
        self.create(run, self.path, self.start, tr("the counter is {number}", number=initial_text))

    def other_adds(self, run: RecipeRun, amount: int = 10) -> bool:
        """Let another client add to the counter."""
        total = self.total(run.tree) + amount
        return run.write(tr("another client adds {amount}", amount=amount), SetData(self.path, b"%d" % total))

    def overtake(self, run: RecipeRun) -> bool:
        """Change the counter just before the recipe writes it, so that a write with the old version fails."""
        return self.other_adds(run)

    def total(self, tree: Tree) -> int:
        """Return the value of the counter. An empty node counts as 0."""
        return number_in(tree, self.path, may_be_empty=True)

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: each call may change the counter only once, and by exactly its amount."""
        old = self.total(change.before)
        new = self.total(change.after)
        if old == new:
            return
        earlier_additions = call.seen  # this method records each addition of the call there
        if earlier_additions:
            first_addition = earlier_additions[0]
            call.fail(
                "{client} wrote twice, changing the counter from {first} to {new}. One call must count only once.",
                demands.holds_number(self.path, old),
                must="{client} adds {amount} only once",
                amount=call.given[0],
                first=first_addition.old,
                new=new,
                plainly=tr("Your client changed the counter twice in one call."),
            )
        amount = call.given[0]  # the argument of `add`
        if new != old + amount:
            call.fail(
                "{client} changed the counter from {old} to {new} instead of {right}. It is no longer the sum of all "
                "calls.",
                demands.holds_number(self.path, old + amount),
                must="{client} adds {amount} to the latest value, which is {old}",
                amount=amount,
                old=old,
                new=new,
                right=old + amount,
                plainly=self._lost_update(call, new),
            )
        call.seen.append(_Addition(old, new))

    def _lost_update(self, call: RecipeCall, wrong_total: int) -> str:
        """Name the mistake. It is a lost update only if the call has got this total by adding to an outdated value."""
        amount = call.given[0]
        # The last tree may already hold the wrong total.
        earlier_totals = [self.total(tree) for tree in call.trees[:-1]]
        if wrong_total - amount in earlier_totals:
            return tr("Your client overwrote another client's update.")
        return tr("Your client wrote a wrong total.")

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check a finished call of `add`: it must have added its amount, and must return the total that it wrote."""
        amount = call.given[0]  # the argument of `add`
        additions = call.seen  # the changes of the counter that `wrote` has recorded for this call
        if amount != 0 and not additions and self.path in call.written:
            total = int(call.written[self.path] or b"0")
            call.fail(
                "{client} wrote {total} when the counter was already {total}. One addition is missing from it.",
                must="{client} adds {amount} to the latest value, which is {old}",
                amount=amount,
                total=total,
                old=total,
                plainly=self._lost_update(call, total),
            )
        if amount != 0 and not additions:
            call.fail(
                "{client} returned without having changed the counter.",
                must="{client} returns only after its own write has added {amount}",
                amount=amount,
                plainly=tr("Your client's update was lost."),
            )
        must_return(call, int)
        # A call that adds 0 changes nothing, so it may return any value that the counter has had meanwhile.
        correct_totals = [addition.new for addition in additions]
        if not correct_totals:
            correct_totals = [self.total(tree) for tree in call.trees]  # each state of the tree during the call
        if call.result not in correct_totals:
            call.fail(
                "{client} returned {result}, but its addition gave {total}. Its caller continues with the wrong total.",
                must="{client} returns {total}",
                result=call.result,
                total=correct_totals[-1],
                plainly=tr("Your client returned a wrong total."),
            )


class LosesNoUpdate(CountsOnce):
    """The same for runs without faults. The clients add different amounts, so a report shows whose update is lost."""

    others_add_more = 2


class DifferentNumbers(Requirement):
    """`next()` returns a number that no other call returns."""

    usual_path = "/ids"

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: several calls of `next`, between which other clients sometimes take many numbers."""
        # `age` is the node's initial version. We lower it, so that the numbers that others take still fit in 32 bits.
        self.age = min(self.age, MOST_AGE // 4)
        most_extra_calls = rng.pick((2, 4, 20))
        callers = ["c1", *self.callers(rng, most_extra_calls)]
        self.acts = [self.calls(client, "next") for client in callers]
        if rng.random() < rng.size / 2:  # `size` runs from 0 for the simplest cases to 1 for the most varied ones
            # Others take 9, 99 or 999 ... numbers after the first call, so the next number ends in the same digits,
            # as 42 and 1042 do. That exposes a recipe that uses only the last digits of a sequence number.
            equal_digits = rng.count(1, 9)
            self.acts.insert(1, partial(self.others_take, count=10**equal_digits - 1))

    def races(self) -> list[Race]:
        """Two clients ask for a number at the same time."""
        calls = [self.calls("c1", "next"), self.calls("c2", "next")]
        return [Race(given=(), acts=calls)]

    def others_take(self, run: RecipeRun, count: int) -> bool:
        """Let other clients take this many numbers."""
        # `age` raises the node's versions, and so its next sequence number, as if it had had that many children.
        return run.age(self.path, count, tr("other clients take {count} numbers", count=count))

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check a call of `next` that has returned: it must have asked the server, and its number must be new."""
        must_return(call, int)
        if not call.requests:
            call.fail(
                "{client} returned {result} without sending a request. It cannot know which numbers other machines "
                "have.",
                must="{client} asks the server for its number",
                result=call.result,
                plainly=tr("Your client chose a number on its own."),
            )
        for other_call in run.calls:
            if other_call is not call and other_call.returned and other_call.result == call.result:
                call.fail(
                    "{client} got {result}, which {other} already has. Two orders have the same number.",
                    must="{client} returns a number other than {result}, which {other} already has",
                    result=call.result,
                    other=other_call.client,
                    plainly=tr("Your client returned a number that was already taken."),
                )


class UniqueNumbers(DifferentNumbers):
    """In addition, `next()` may send only one request, and one more for each loss."""

    def goes_on(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check after every move that the call has sent at most one request, plus one for each fault it suffered."""
        if call.requests > 1 + call.losses:
            call.fail(
                "{client} sends a second request for one number. One request is enough, and each one makes the caller "
                "wait.",
                must="{client} needs only one request for each number",
            )


class TakesTheLowest(Requirement):
    """`take()` adds 1 to the load that is the lowest at that moment, and returns the name of that load's server.

    Each server has a node below `path`, which holds its load. `call.seen` has the server whose load a call has raised.
    """

    usual_path = "/loads"

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: servers with similar loads, the calls of `take`, and another client that raises loads."""
        server_count = rng.pick((2, 2, 1, 3, 3, 4, 5))
        servers = rng.words(server_count)
        random_load = rng.number()
        base_load = rng.pick((9, 0, random_load, random_load, random_load))
        self.loads: dict[str, int] = {}  # the initial load of each server
        for server in servers:
            surplus = rng.choice((0, 0, 1, 1, 2, rng.number()))
            self.loads[server] = base_load + surplus
        self.versions = {server: rng.age() for server in servers}  # the initial version of each server's node

        # Each client calls `take` once, and one of them perhaps a second time.
        calls = [self.calls(client, "take") for client in self.callers(rng, most_more=1)]
        other_count = rng.count(1, 3)
        other_acts = [partial(self.other_takes, name=rng.choice(servers)) for _ in range(other_count)]
        self.mix(rng, calls, other_acts)  # interleaves both lists into `self.acts`

    def begin(self, run: RecipeRun) -> None:
        """Create a node for each server, with its initial load and version."""
        self.create(run, self.path)
        description = tr(", ").join(f"{server} = {load}" for server, load in self.loads.items())
        creates = [Create(f"{self.path}/{server}", data=b"%d" % load) for server, load in self.loads.items()]
        run.write(tr("the loads are {loads}", loads=description), *creates)
        for server, version in self.versions.items():
            run.age(f"{self.path}/{server}", version)  # raises the new node's version from 0 to this

    def edge_cases(self) -> list[list[Act]]:
        """Between two calls, a server comes back under the same name with another load."""
        cases = []
        for server in self.loads:
            cases.append([self.calls("c1", "take"), self._overload_server(server), self.calls("c1", "take")])
        return cases

    def races(self) -> list[Race]:
        """c1 and its rival c2 call `take` at the same time.

        In the second race all servers but one are overloaded beforehand, so both clients must choose the same one.
        """
        _first_server, *other_servers = self.loads
        overload_the_others = [self._overload_server(server) for server in other_servers]
        races = []
        for preparation in ([], overload_the_others):
            races.append(Race(preparation, acts=[self.calls("c1", "take"), self.calls("c2", "take")]))
        return races

    def _overload_server(self, server: str) -> Act:
        """Return an action that deletes a server's node, and creates it again with the load 70."""
        return partial(RecipeRun.remake, path=f"{self.path}/{server}", data=b"70")

    def loads_in(self, tree: Tree) -> dict[str, int]:
        """Return the load of each server in this tree."""
        return {server: number_in(tree, f"{self.path}/{server}") for server in self.loads}

    def other_takes(self, run: RecipeRun, name: str = "") -> bool:
        """Let another client add 1 to the load of the server `name`, or to all loads if no name is given."""
        loads = self.loads_in(run.tree)
        servers = [name] if name else list(loads)
        writes = [SetData(f"{self.path}/{server}", b"%d" % (loads[server] + 1)) for server in servers]
        clause = tr("another client adds 1 to the load of {name}", name=tr(", ").join(servers))
        return run.write(clause, *writes)

    def overtake(self, run: RecipeRun) -> bool:
        """Raise all loads just before the recipe writes one, so that a write with the old version fails."""
        return self.other_takes(run)

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: it must create no other nodes, and may only raise the lowest load by 1."""
        stray_nodes = change.after.children(self.path).keys() - self.loads.keys()
        if stray_nodes:
            call.fail(
                "{client} created {name} below {path}. Other clients treat every node there as a server.",
                must="{client} creates no node below {path}",
                name=stray_nodes.pop(),
                path=self.path,
                plainly=tr("Your client added a node to the list of servers."),
            )
        old_loads = self.loads_in(change.before)
        new_loads = self.loads_in(change.after)
        for server, new_load in new_loads.items():
            if new_load != old_loads[server]:
                _check_changed_load(call, server, old_loads, new_load)
                call.seen.append(server)  # remember whose load this call has raised

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check a call of `take` that has returned: its result must be the server whose load it has raised."""
        raised_servers = call.seen  # `wrote` has recorded them
        has_written = any(f"{self.path}/{server}" in call.written for server in self.loads)
        if has_written and not raised_servers:
            call.fail(
                "{client} set a load to the value that it already had. The server gets work that is not counted.",
                must="{client} returns only after it has added 1 to the lowest load",
            )
        if not raised_servers:
            call.fail(
                "{client} returned without increasing any load. The server gets work that is not counted.",
                must="{client} returns only after it has added 1 to the lowest load",
            )
        chosen_server = raised_servers[0]
        if call.result != chosen_server:
            call.fail(
                "{client} added to the load of {name}, but returned {result}. The work does not go to that server.",
                must="{client} returns {name!r}",
                name=chosen_server,
                result=brief(call.result),
                plainly=tr("Your client returned the wrong server."),
            )


def _check_changed_load(call: RecipeCall, server: str, old_loads: dict[str, int], new_load: int) -> None:
    """Require that this is the only load that the call changes, that it rises by 1, and that it was the lowest."""
    raised_before = call.seen  # the servers whose loads this call has raised already
    if raised_before:
        call.fail(
            "{client} added to the load of {first} and then to the load of {name}. One call therefore counts twice.",
            must="{client} adds to one load, and only once",
            first=raised_before[0],
            name=server,
            plainly=tr("Your client raised a load twice in one call."),
        )
    old_load = old_loads[server]
    if new_load != old_load + 1:
        call.fail(
            "{client} changed the load of {name} from {old} to {new}. Each call must add exactly 1.",
            must="{client} adds 1 to the latest load of {name}, which is {old}",
            name=server,
            old=old_load,
            new=new_load,
            plainly=tr("Your client wrote a wrong load."),
        )
    least_loaded = min(old_loads, key=lambda name: old_loads[name])
    if old_load > old_loads[least_loaded]:
        call.fail(
            "{client} chose {name} with the load {old}, while {best} had {least}. The load is not balanced.",
            must="{client} chooses a server whose load is the lowest when it writes, such as {best}",
            name=server,
            old=old_load,
            best=least_loaded,
            least=old_loads[least_loaded],
            plainly=tr("Your client did not choose the least loaded server."),
        )


class NeverGoesBack(Requirement):
    """Tests `note(done)`, with which a worker records that it has finished the command with the number `done`.

    After the call, a persistent node must hold this number or a higher one. The number in that node must never fall.
    """

    usual_path = "/progress"

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: calls of `note`, while another client writes similar numbers into the same node."""
        # A case with an unusual path also gets another name for the worker, so that a hard-coded name fails.
        worker = "worker" if self.path == self.usual_path else "web_1"
        self.made_with = ("/commands", self.path, worker)  # the arguments of the recipe's constructor
        self.progress_path = f"{self.path}/{worker}"
        middle = rng.pick((9, 0, 0, rng.number(), rng.number()))

        def draw_progress() -> int:
            """Draw a number near `middle`, so that the numbers of one case are often equal or in the wrong order."""
            return max(0, middle + rng.pick((1, 0, -1, 2, -2, 3)))

        is_simplest_case = not rng.size  # `size` runs from 0 for the simplest case to 1 for the most varied ones
        node_exists = rng.random() < 0.5 or is_simplest_case
        if node_exists:
            initial_progress = max(0, draw_progress() - 2)
            self.given = [partial(self.other_notes, done=initial_progress)]  # this happens before the first call

        # In the simplest case the calls note 1000. Another client can then raise the stored number by 1 a hundred
        # times (see `overtake`), and the recipe still has to write.
        numbers_to_note = [1_000 if is_simplest_case else draw_progress() for _ in range(5)]
        calls = [self.calls(client, "note", numbers_to_note.pop()) for client in self.callers(rng)]
        other_acts: list[Act] = []
        for _ in range(rng.count(1, 3)):
            done = 1_001 if is_simplest_case else draw_progress()  # there, the other client is just ahead of the calls
            other_acts.append(partial(self.other_notes, done=done))
        self.mix(rng, calls, other_acts)  # interleaves both lists into `self.acts`

    def edge_cases(self) -> list[list[Act]]:
        """The calls note 0, or note 9 after 10 (as text, "9" is the greater). Or the node is replaced between calls."""
        replace_node = partial(RecipeRun.remake, path=self.progress_path, data=b"70")
        return [
            [self.calls("c1", "note", done) for done in (0, 0, 1, 0, 10, 9)],
            [self.calls("c1", "note", 5), replace_node, self.calls("c1", "note", 6)],
        ]

    def races(self) -> list[Race]:
        """c1 notes 5, while its rival c2 notes the same, a lower or a higher number. The node may exist or not."""
        create_node = partial(self.other_notes, done=1)
        races = []
        for preparation in ([], [create_node]):
            for rival_progress in (5, 4, 6):
                calls = [self.calls("c1", "note", 5), self.calls("c2", "note", rival_progress)]
                races.append(Race(preparation, calls))
        return races

    def other_notes(self, run: RecipeRun, done: int) -> bool:
        """Let another client write `done` into the progress node. Return False if that would make the number fall."""
        clause = tr("another client records {done}", done=done)
        data = b"%d" % done
        if self.progress_path not in run.tree:
            run.write(clause, Create(self.progress_path, data=data))
            return run.age(self.progress_path, self.age)  # give the new node this case's initial version
        if done < number_in(run.tree, self.progress_path):
            return False
        return run.write(clause, SetData(self.progress_path, data))

    def overtake(self, run: RecipeRun) -> bool:
        """Raise the stored number by 1 just before the recipe writes, so that a write with the old version fails."""
        if self.progress_path not in run.tree:
            return False
        return self.other_notes(run, number_in(run.tree, self.progress_path) + 1)

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: the stored number must not fall, nor rise above the call's own number."""
        path = self.progress_path
        if change.before.get(path) == change.after.get(path):
            return
        new = number_in(change.after, path)
        if change.after[path].owner:  # only an ephemeral node has an owner
            call.fail(
                "it created an ephemeral node. The progress is lost when the worker crashes.",
                demands.is_persistent(path),
            )
        if path in change.before:
            old = number_in(change.before, path)
            if new < old:
                call.fail(
                    "{client} moved the progress back from {old} to {new}. The next worker executes these commands "
                    "again.",
                    demands.holds_number(path, old),
                    must="{client} leaves the higher number {old} in place",
                    old=old,
                    new=new,
                    plainly=tr("Your worker overwrote newer progress."),
                )
        done = call.given[0]  # the argument of `note`
        # A higher number is the recipe's fault only if this write has put it there.
        if new > done and change.before.data(path) != change.after.data(path):
            call.fail(
                "{client} wrote {new} instead of {done}. The next worker skips the commands in between.",
                must="{client} writes no number other than {done}",
                new=new,
                done=done,
                plainly=tr("Your worker recorded more progress than it had made."),
            )

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check a call of `note` that has returned: the node must hold at least the number that it was given."""
        done = call.given[0]  # the argument of `note`
        if self.progress_path not in run.tree or number_in(run.tree, self.progress_path) < done:
            call.fail(
                "{client} returned, but {done} is not recorded. The next worker executes this command again.",
                demands.holds_at_least(self.progress_path, done),
                must="{client} returns only when {path} holds {done} or more",
                path=self.progress_path,
                done=done,
                plainly=tr("Your worker's progress was lost."),
            )
