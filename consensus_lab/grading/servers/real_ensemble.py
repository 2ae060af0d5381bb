"""Three real ZooKeeper servers on this machine, which use a student's rules and are killed in turn.

`python -m grading.servers.real_ensemble FILE.py:CLASS ...` starts them, lets kazoo's recipes run on them, strikes
them (`aimed_faults`), and prints what went wrong. `carried` runs that program (see `trial_process`).

Where Apache's ZooKeeper server is installed, it can be a member of the ensemble, too.
"""

from __future__ import annotations

import inspect
import os
import shutil
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, NoReturn

from consensus_lab.grading.findings import ASKED, Refuted, not_written
from consensus_lab.grading.judged import tally
from consensus_lab.grading.servers.aimed_faults import Failed, Faults
from consensus_lab.grading.servers.ensemble_clients import Work
from consensus_lab.grading.servers.trial_process import SIZE, Outcome, begin_trial, judge_and_end, outcome_of
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.scenarios.user_modules import load_class
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble, ServerProcess

# -- Apache's server ---------------------------------------------------------------------------------------------------

DEBIAN = Path("/usr/share/java/zookeeper.jar")
"""Where Debian's and Ubuntu's package `zookeeper` puts it."""
QUICK = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
"""A server that lives for seconds needs little memory, and no compiled code at its best."""


def classes() -> str:
    """Java's class path for the server: of the folder $ZK_JARS, or of Debian's package. Empty without either."""
    if shutil.which("java") is None:
        return ""
    if "ZK_JARS" in os.environ:
        return f"{os.environ['ZK_JARS']}/*"
    return str(DEBIAN) if DEBIAN.exists() else ""


class ApacheProcess(ServerProcess):
    """One of Apache's servers."""

    takes_orders = False

    def program(self, config: str) -> list[str]:
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        return ["java", *QUICK, "-cp", classes(), main, config]


# -- the student's ensemble --------------------------------------------------------------------------------------------

OURS = 2  # the student's server, if the others are Apache's
BESIDE_APACHE = "--beside-apache"
WHICH = "rules()"  # what the exercise was asked


class Ensemble:
    """A student's ensemble."""

    def rules(self) -> Sequence[type]:
        """The classes whose rules replace those of the library, such as those of lessons 05 and 06."""
        return ()

    def from_lesson(self, folder: str, *names: str) -> tuple[type, ...]:
        """These classes of your exercise.py in another lesson. `folder` is its path, from the folder of this lesson.

        Every lesson's file is called exercise.py, so `import` cannot tell them apart. Raises BadInput.
        """
        file = Path(inspect.getfile(type(self))).parent / folder / "exercise.py"
        return tuple(load_class(f"{os.path.normpath(file)}:{name}") for name in names)


def carried(ensemble: Ensemble, needed: Sequence[type], *, beside_apache: bool = False) -> None:
    """Run the recipes on servers with these rules, among which the `needed` ones must be.

    `beside_apache`: only one server has them, and the other two are Apache's.

    Raises Refuted if anything went wrong, NotWritten and NotJudged.
    """
    __tracebackhide__ = True
    rule = f"{type(ensemble).__name__}.rules"
    try:
        rules: Any = ensemble.rules()
    except NotImplementedError as error:
        raise not_written(error, WHICH) from None
    except BadInput as error:
        raise _refuted(tr("{rule} cannot load a class: {error}", rule=rule, error=translated(str(error)))) from None
    except (Exception, TimeLimit) as error:
        raise _refuted(tr("{rule} raised {error}", rule=rule, error=f"{type(error).__name__}: {error}")) from None
    rules = list(rules) if isinstance(rules, Iterable) else [None]
    if not all(isinstance(kind, type) and issubclass(kind, Elector) for kind in rules):
        raise _refuted(tr("{rule} must return a tuple of server classes, not a tree class or an instance.", rule=rule))
    missing = [kind.__name__ for kind in needed if kind not in rules]
    if missing and type(ensemble).rules is not Ensemble.rules:
        raise _refuted(tr("{rule} leaves out {classes}", rule=rule, classes=", ".join(missing)))
    references = [f"{inspect.getsourcefile(kind)}:{kind.__name__}" for kind in rules]
    wrong = what_went_wrong([*references, BESIDE_APACHE] if beside_apache else references)
    if wrong:
        raise _refuted(tr("{rule} fails on three real servers: {wrong}", rule=rule, wrong=wrong))
    tally.update(ensembles=int(bool(rules)))


def _refuted(sentence: str) -> Refuted:
    return Refuted(f"{sentence}\n  {tr(ASKED)} {WHICH}")


def what_went_wrong(arguments: Sequence[str]) -> str:
    """Run this module in another process. Returns the first thing that went wrong, or nothing. Raises NotJudged."""
    return outcome_of(__name__, arguments).wrong


def main(arguments: Sequence[str]) -> NoReturn:
    beside_apache = BESIDE_APACHE in arguments
    options = [part for rule in arguments if rule != BESIDE_APACHE for part in ("--peer", rule)]
    ensemble = LocalEnsemble(begin_trial(), SIZE, options=options, is_temporary=True)
    ensemble.prepare()
    if beside_apache:
        for sid, server in ensemble.servers.items():
            if sid != OURS:
                ensemble.servers[sid] = ApacheProcess(sid, server.port, server.folder, ())
    judge_and_end(lambda: Outcome(trial(ensemble, beside_apache), False, {}), ensemble.kill, ensemble.folder)


def trial(ensemble: LocalEnsemble, beside_apache: bool) -> str:
    """Let clients work while servers are killed. Returns the first thing that went wrong, or nothing."""
    ensemble.start()
    work = Work(ensemble.connect_string)
    faults = Faults(list(ensemble.servers.values()), work)
    try:
        faults.await_leader(tr("at the beginning"))
        if not beside_apache:
            faults.kill_the_last()
        with work.going_on():
            faults.progress(tr("at the beginning"))
            if beside_apache:  # to start one of Apache's servers again takes much processor time
                faults.restart(ensemble.servers[OURS])
            else:
                faults.lagging_followers()
            faults.progress(tr("after the last restart"))
        wrong = next(iter(work.judge()), "")
        if not wrong and not beside_apache:
            faults.lonely_leader()
    except Failed as failed:
        return str(failed)
    return wrong


if __name__ == "__main__":
    main(sys.argv[1:])
