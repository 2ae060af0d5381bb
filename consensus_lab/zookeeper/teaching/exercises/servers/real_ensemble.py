"""Three real ZooKeeper servers on this machine, which use a student's rules and are killed in turn.

This module is also a program, whose arguments are classes of the form FILE.py:CLASS. It starts the servers, runs
kazoo's recipes on them, injects faults, and prints what went wrong. A lesson's test calls the function `carried`,
which runs that program in a process of its own (see `trial_process`).

Where Apache's ZooKeeper server is installed, it can be a member of the ensemble, too.
"""

import asyncio
import inspect
import json
import os
import shutil
import socket
import sys
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, NoReturn

from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from consensus_lab.grading.admission import remedies_for
from consensus_lab.grading.findings import ASKED, Refuted, not_written
from consensus_lab.grading.judged import notes, tally
from consensus_lab.grading.lessons import lesson_of
from consensus_lab.grading.workbook import PRIVATE, RUNNABLE, Workbook
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.net.ports import HOST
from consensus_lab.user_code.user_modules import load_class
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble, ServerProcess
from consensus_lab.zookeeper.serve.own_rules.sources import is_server_class
from consensus_lab.zookeeper.teaching.exercises.servers.ensemble_clients import JOBS, PATIENCE, Work, session
from consensus_lab.zookeeper.teaching.exercises.servers.trial_process import (
    ENSEMBLE_SIZE,
    Failed,
    TrialOutcome,
    begin_trial,
    judge_and_end,
    last_line_of,
    outcome_of,
)
from consensus_lab.zookeeper.teaching.own_server.parts import RULES

# -- Apache's server ---------------------------------------------------------------------------------------------------

DEBIAN_JAR = Path("/usr/share/java/zookeeper.jar")
"""Where Debian's and Ubuntu's package `zookeeper` puts it."""
JVM_OPTIONS = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
"""A server that runs for only a few seconds needs little memory, and no optimizing compiler."""


def classes() -> str:
    """Return the class path of Apache's server, from $ZK_JARS or Debian's package. Returns "" if it cannot run here."""
    if shutil.which("java") is None:
        return ""
    if "ZK_JARS" in os.environ:
        return f"{os.environ['ZK_JARS']}/*"
    return str(DEBIAN_JAR) if DEBIAN_JAR.exists() else ""


class ApacheProcess(ServerProcess):
    """One of Apache's servers."""

    takes_orders = False  # unlike our own servers, it can only be started and killed

    def program(self, config: str) -> list[str]:
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        return ["java", *JVM_OPTIONS, "-cp", classes(), main, config]


# -- the student's ensemble --------------------------------------------------------------------------------------------

STUDENT_SID = 2  # the student's server, if the others are Apache's
BESIDE_APACHE = "--beside-apache"
QUESTION = "rules()"  # the call that a report names as the question to the exercise


class Ensemble:
    """A student's ensemble."""

    def rules(self) -> Sequence[type]:
        """The classes whose rules replace those of the library, such as those of lessons 05 and 06."""
        return ()

    def from_lesson(self, folder: str, *names: str) -> tuple[type, ...]:
        """These classes of your exercise.py in another lesson. `folder` is its path, from the folder of this lesson.

        Every lesson's file is called exercise.py, so `import` cannot tell them apart. Raises BadInput.
        """
        own_folder = Path(inspect.getfile(type(self))).parent
        if own_folder.name == RUNNABLE and PRIVATE in own_folder.parts:
            own_folder = own_folder.parents[1]  # Another exercise is half-written, so a copy of the file is running.
        file = own_folder / folder / "exercise.py"
        try:
            return tuple(load_class(f"{os.path.normpath(file)}:{name}") for name in names)
        except BadInput:
            if not file.is_file():
                raise
        # Perhaps only another exercise of that lesson is half-written.
        file = Workbook(lesson_of(file), file).runnable().exercise
        return tuple(load_class(f"{os.path.normpath(file)}:{name}") for name in names)


def carried(ensemble: Ensemble, needed: Sequence[type], *, beside_apache: bool = False) -> None:
    """Test the student's ensemble: run kazoo's recipes on three real servers with the student's rules, under faults.

    The classes that `ensemble.rules()` returns must include the `needed` ones. With `beside_apache`, only one server
    has these rules, and the other two are Apache's.

    Raises Refuted, NotWritten or NotJudged.
    """
    __tracebackhide__ = True
    rule = f"{type(ensemble).__name__}.rules"
    server_classes = _server_classes(ensemble, rule)
    missing = [needed_class.__name__ for needed_class in needed if needed_class not in server_classes]
    overrides_rules = type(ensemble).rules is not Ensemble.rules
    # The inherited `rules` returns no classes on purpose. It runs the library's rules, and so nothing is missing.
    if missing and overrides_rules:
        raise _refuted(tr("{rule} leaves out {classes}", rule=rule, classes=", ".join(missing)))

    arguments = [f"{inspect.getsourcefile(server_class)}:{server_class.__name__}" for server_class in server_classes]
    if beside_apache:
        arguments.append(BESIDE_APACHE)
    outcome = outcome_of(__name__, arguments)  # runs this module as a program, in a process of its own
    # The trial runs even the classes that `--peer` refuses, so that an answer keeps the points that it has earned.
    rules = [server_rule.name for server_rule in RULES]
    remedies = [remedy for kind in server_classes for remedy in remedies_for(kind, rules, server_classes) if remedy]
    if outcome.wrong:
        wrong = remedies[0] if remedies else outcome.wrong
        raise _refuted(tr("{rule} fails on three real servers: {wrong}", rule=rule, wrong=wrong))
    notes.warnings.extend(remedies[:1])
    tally.update(ensembles=1 if server_classes else 0)  # Without any classes, only the library's rules have run.
    if server_classes and not beside_apache:
        names = ", ".join(server_class.__name__ for server_class in server_classes)
        notes.remarks.append(
            tr("The servers ran {classes}, and the library's rules for everything else.", classes=names)
        )
        limits = (
            "The faults were aimed at succeeds, may_commit and truncate. This trial doesn't judge log_proposal, "
            "next_epoch, is_ahead, enter_epoch or any other rule: only the tests of their own exercises do."
        )
        notes.remarks.append(tr(limits))


def _server_classes(ensemble: Ensemble, rule: str) -> list[type]:
    """Call the student's method `rules`, and check its result. `rule` is the name of that method in a report."""
    __tracebackhide__ = True
    try:
        returned: object = ensemble.rules()
    except NotImplementedError as error:
        raise not_written(error, QUESTION) from None
    except BadInput as error:
        raise _refuted(tr("{rule} cannot load a class: {error}", rule=rule, error=translated(str(error)))) from None
    except (Exception, TimeLimit) as error:
        raise _refuted(tr("{rule} raised {error}", rule=rule, error=f"{type(error).__name__}: {error}")) from None
    if isinstance(returned, Iterable):
        items = list(returned)
        if all(isinstance(item, type) and is_server_class(item) for item in items):
            return items
    raise _refuted(
        tr("{rule} must return a tuple of classes, each of which extends a server or one of its parts.", rule=rule)
    )


def _refuted(sentence: str) -> Refuted:
    """The test failure with this sentence, followed by a line that names the call which was tested."""
    return Refuted(f"{sentence}\n  {tr(ASKED)} {QUESTION}")


def main(arguments: Sequence[str]) -> NoReturn:
    """Run the trial as a program, and print its outcome."""
    from consensus_lab.zookeeper.teaching.own_server.written import rules_in  # Only this process needs it.

    beside_apache = BESIDE_APACHE in arguments
    references = [argument for argument in arguments if argument != BESIDE_APACHE]
    ensemble = LocalEnsemble(begin_trial(), ENSEMBLE_SIZE, is_temporary=True)
    try:
        ensemble.use_rules(rules_in(references).sources)
    except BadInput as error:
        refusal = TrialOutcome(wrong=translated(str(error)), is_unwritten=False, counts={})
        judge_and_end(lambda: refusal, ensemble.kill, ensemble.folder)
    ensemble.prepare()
    if beside_apache:
        for sid, server in ensemble.servers.items():
            if sid != STUDENT_SID:
                ensemble.servers[sid] = ApacheProcess(sid, server.port, server.folder, options=())

    def judge() -> TrialOutcome:
        return TrialOutcome(wrong=trial(ensemble, beside_apache), is_unwritten=False, counts={})

    judge_and_end(judge, ensemble.kill, ensemble.folder)


def trial(ensemble: LocalEnsemble, beside_apache: bool) -> str:
    """Let clients work while servers are killed. Returns the first thing that went wrong, or "" if all is well."""
    ensemble.start()
    work = Work(ensemble.connect_string)
    faults = EnsembleFaults(list(ensemble.servers.values()), work)
    try:
        faults.await_leader(tr("at the beginning"))
        if not beside_apache:
            faults.kill_the_last()  # so that one server lags behind
        with work.going_on():  # the clients work during this block
            # `progress` waits until the clients have done more work. Its text names the moment in an error message.
            faults.progress(tr("at the beginning"))
            if beside_apache:
                # Restarting one of Apache's servers takes much CPU time, so only the student's is killed.
                ensemble.servers[STUDENT_SID].kill()
                faults.progress(tr("after server {sid} was killed", sid=STUDENT_SID))
                ensemble.servers[STUDENT_SID].start()
                faults.await_leader(tr("after server {sid} was restarted", sid=STUDENT_SID))
            else:
                faults.lagging_followers()  # tests that a server which lacks writes cannot win an election
            faults.progress(tr("after the last restart"))
        complaints = list(work.judge())  # how the tree contradicts what the clients were told
        if complaints:
            return complaints[0]
        if not beside_apache:
            leader = faults.lonely_leader()  # tests that a leader acknowledges no write without a quorum
            faults.returning_leader(leader)  # tests that the write which only that leader has logged is truncated
    except Failed as failed:
        return str(failed)
    return ""


# -- the faults --------------------------------------------------------------------------------------------------------
# Killing one server at a time and waiting shows little. The others have equal logs and enough time to acknowledge, so
# even a commit without a quorum, or an election that ignores the log, would pass. Each of these faults creates the one
# situation in which such a rule does harm. None depends on a pause of the right length: each waits for an event that
# must happen with both right and wrong rules, and reads that event from the servers' recordings.

POLL_INTERVAL = 0.1  # seconds
LONELY = "/lonely"  # the node that a client creates while only the leader is running


class EnsembleFaults:
    """Injects faults into these servers while clients `work`. Every method may raise Failed or PortTaken."""

    def __init__(self, servers: Sequence[ServerProcess], work: Work) -> None:
        self.servers = servers
        self.work = work

    def kill_the_last(self) -> None:
        """Kill the last server, so that it lags behind. No client works yet, so the other two have equal logs.

        First we open and close a session, which gives all servers the same last zxid. Without these writes they could
        differ: a server that joined late has the leader's first zxid from a snapshot, while the others have 0.
        """
        with session(f"{HOST}:{self.servers[-1].port}"):
            pass
        self.wait(partial(_have_equal_zxids, self.servers), tr("the first write did not reach every server"))
        self.servers[-1].kill()
        self.await_leader(tr("after server {sid} was killed", sid=self.servers[-1].sid))

    def lagging_followers(self) -> None:
        """Let a server miss writes, and restart it just after the leader is killed. Do this three times.

        Only two servers vote then, and the election must prefer the one that has the writes. The killed leader is the
        next server to lag, so each server lags once, against a server with a larger or a smaller number. The last
        killed leader stays down.
        """
        lagging = self.servers[-1]
        for _ in self.servers:
            moment = tr("after server {sid} was killed", sid=lagging.sid)
            leader = self.await_leader(moment)
            self.progress(moment)
            leader.kill()
            earlier_event_count = len(_recorded(lagging))
            lagging.start()
            moment = tr("after server {sid} was restarted", sid=lagging.sid)
            self.await_leader(moment, meanwhile=partial(_must_not_lead, lagging, earlier_event_count))
            lagging = leader

    def lonely_leader(self) -> ServerProcess:
        """Pause the followers and send a write, which so reaches only the leader's disk. It must not be acknowledged.

        We wait until the leader has received its own ACK, because a wrong commit rule would answer at that moment. Then
        we kill the followers, so that a correct leader gives up and ends the client's request with an error. Returns
        that leader.
        """
        leader = self.await_leader(tr("before the last fault"))
        followers = [server for server in self.servers if server.runs and server is not leader]
        # No quorum will be left at the end, so the client must not wait to close its session in order.
        with session(f"{HOST}:{leader.port}", in_order=False) as (client, _):
            earlier_event_count = len(_recorded(leader))
            for follower in followers:
                follower.pause()
            write = client.create_async(LONELY)  # LONELY is the path of the new node
            self.wait(
                lambda: write.ready() or _has_logged(leader, earlier_event_count),
                otherwise=tr("the leader did not log a write"),
            )
            for follower in followers:
                follower.kill()
            with suppress(KazooException, KazooTimeoutError):
                write.get(timeout=PATIENCE)
        if write.successful():
            message = tr(
                "server {sid} acknowledged a write while all other servers were frozen or down. The write was on one "
                "disk only, so the others could elect a leader without it. Does may_commit wait for a quorum?",
                sid=leader.sid,
            )
            raise Failed(message)
        return leader

    def returning_leader(self, old_leader: ServerProcess) -> None:
        """Let the others elect a leader that lacks the lonely write. The old leader must drop it when it comes back."""
        old_leader.kill()
        for server in self.servers:
            if server is not old_leader:
                server.start()
        leader = self.await_leader(tr("after server {sid} was killed", sid=old_leader.sid))
        # No client may connect yet. After any write in the new epoch, the leader would send a snapshot and no TRUNC.
        old_leader.start()
        self.await_leader(tr("after server {sid} was restarted", sid=old_leader.sid))
        if _has_node(old_leader, LONELY) and not _has_node(leader, LONELY):
            message = tr(
                "server {sid} logged a write that was never committed, and still serves it after following a leader "
                "that doesn't have it. Does truncate remove the write from the disk and from the history?",
                sid=old_leader.sid,
            )
            raise Failed(message)

    # -- waiting -------------------------------------------------------------------------------------------------------

    def await_leader(self, since: str, meanwhile: Callable[[], None] = lambda: None) -> ServerProcess:
        """Wait until one of the running servers leads and the others follow. Returns the leader.

        `since` names the moment for the message of a failure. `meanwhile` is a check that runs after each poll.
        """
        running = [server for server in self.servers if not server.killed]
        roles: list[str] = []

        def all_serve() -> bool:
            # Ask each server for its role. The list is changed in place, because it is read again after the wait.
            roles[:] = [asyncio.run(server.look()) for server in running]
            meanwhile()
            return roles.count("leader") == 1 and roles.count("follower") == len(running) - 1

        self.wait(all_serve, tr("the servers found no leader {since}", since=since))
        return running[roles.index("leader")]

    def progress(self, since: str) -> None:
        """Wait until the clients have finished each job twice more. `since` names this moment in an error message."""
        before = self.work.done.copy()
        for job in JOBS:
            message = tr("no client finished its job '{job}' {since}", job=job, since=since)
            self.wait(partial(self.work.has_done, job, before[job] + 2), message)

    def wait(self, condition: Callable[[], bool], otherwise: str) -> None:
        """Wait for a condition. Raises Failed if a server stops by itself, or with `otherwise` if it takes too long."""
        deadline = time.monotonic() + PATIENCE
        while not condition():
            for server in self.servers:
                if server.has_failed:
                    raise Failed(tr("server {sid} has stopped: {reason}", sid=server.sid, reason=last_line_of(server)))
            if time.monotonic() > deadline:
                raise Failed(otherwise)
            time.sleep(POLL_INTERVAL)


def _recorded(server: ServerProcess) -> list[list[Any]]:
    """Return the events in a server's recording without their times, such as ``["hear", "n1", "ACK", ...]``.

    A line that is still being written is left out.
    """
    events = []
    for line in server.recording.read_text(errors="replace").splitlines():
        with suppress(ValueError):
            events.append(json.loads(line)[1:])
    return events


def _has_node(server: ServerProcess, path: str) -> bool:
    with session(f"{HOST}:{server.port}", in_order=False) as (client, _):
        return client.exists(path) is not None


def _have_equal_zxids(servers: Sequence[ServerProcess]) -> bool:
    """Whether all servers report the same last zxid."""
    zxid_lines = set()
    for server in servers:
        try:
            zxid_lines.add(_zxid_line(server))
        except OSError:
            return False
    return len(zxid_lines) == 1 and "" not in zxid_lines


def _zxid_line(server: ServerProcess) -> str:
    """Send the command ``srvr``, and return the line of its answer that has the last zxid, or "" if there is none."""
    with socket.create_connection((HOST, server.port), PATIENCE) as connection, connection.makefile() as answer:
        connection.sendall(b"srvr")
        for line in answer:
            if line.startswith("Zxid:"):
                return line
    return ""


def _must_not_lead(lagging: ServerProcess, earlier_event_count: int) -> None:
    """Raise Failed if this server's recording shows it becoming the leader, after skipping that many events."""
    new_events = _recorded(lagging)[earlier_event_count:]
    if any(event[:2] == ["state", "leading"] for event in new_events):
        message = tr(
            "server {sid} was down while writes were acknowledged, came back when the leader was killed, and won the "
            "election without these writes. Does succeeds compare the logs before the numbers?",
            sid=lagging.sid,
        )
        raise Failed(message)


def _has_logged(leader: ServerProcess, earlier_event_count: int) -> bool:
    """Whether the leader has written the create of the node LONELY to its disk.

    Its recording then shows that write, followed by an ACK from itself. We skip the events from before the test.
    """
    own_ack = ["hear", f"n{leader.sid}", "ACK"]
    has_seen_write = False
    for event in _recorded(leader)[earlier_event_count:]:
        if has_seen_write:
            if event[:3] == own_ack:
                return True
        elif event[0] == "write" and LONELY in event[3]:  # item 3 describes the write, and so has its path
            has_seen_write = True
    return False


if __name__ == "__main__":
    main(sys.argv[1:])
