"""Turns the steps of any protocol into words, for the board, the step view, checker, fuzzer, grader and browser.

Begin with `steps.sentence`, which describes a single step:

    >>> from consensus_lab.narrator.steps import sentence
    >>> from consensus_lab.protocols import ping
    >>> from consensus_lab.sim import World
    >>> from consensus_lab.sim.pickers import Seeded, steps_of
    >>> *_, last_step = steps_of(World.of(ping.cast()), Seeded(1))
    >>> print(sentence(last_step))
    The caller receives Done(A1) from the server: the caller decides Success(A1).

| what is told | by | example |
|---|---|---|
| a value | `values.written` | ``Accept(ballot=1.p1, value=red)`` |
| what a choice is | `events.happening` | ``The network splits, and cuts n3 off from n1 and n2`` |
| a step | `steps.sentence` | ``a1 receives Prepare(1.p1) from p1: a1 forces Promised(1.p1).`` |
| a run, in few lines | `runs.RunNarration`, `lines.within` | ``5. ✗ s1 crashes, and restarts: term=0.`` |
| where a failure began | `origins.Origins`, `suspects.suspect_in` | ``In step 9, s2 overwrites a1 at index 2.`` |
| where a step's values come from | `sources.sources_of` | ``21. s3 receives Fetch from s1: copied={s1: 2}`` |
| a round of the board | `rounds.caption` | ``a1 and a2 promise ballot 1.p1.`` |
| why nothing happens | `stuck` | ``Only 2 of 5 acceptors are up, and 3 are needed.`` |

Each builds on those above it, and `suspects` also on the heuristics in `clues`. All speak the reader's language, and
none knows a protocol. A protocol can bring words of its own in three ways: a message may have the methods `arrival` and
`deed`, a decision may have the methods `announcement` and `for_reader`, and a board may have a `Wording`.

Only captions use a `Wording`. It says what a step means if the rules are right: "n3 has a quorum of ACKs, and commits".
A report is about rules that are wrong, so it says no more than what they did.

Two kinds of report are worded elsewhere. `grading.pictures` writes the panels of a failing exercise, and a subject may
describe its failing runs itself, with the function that its descriptor names as `failure_report`.
"""
