"""Presses "Check every schedule" for wrong edits, and lets a stronger search attack what it does not refute.

    python -m tests.site.browser.edit_proof [--every N] [--large-every N] [PROTOCOL ...]

The oracle shares the engines with the button, but none of its plans: it has other casts, other seeds,
larger bounds, and several times the budget. Our wrong answers need no oracle. It shares the claims, too, so a green
verdict must also be listed in `harmless_edits`.
"""

import argparse
import sys
import time
from collections import Counter
from functools import cache

from consensus_lab.check import Ruling, explore
from consensus_lab.check.claims import Always
from consensus_lab.check.fuzz import Campaign, menu_of
from consensus_lab.check.trials.plans import variant_of
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.plugins.catalogue import make_cast, protocols
from consensus_lab.plugins.descriptor import descriptor
from consensus_lab.site.browser.edited_rules import Edits
from consensus_lab.site.browser.live_story import as_written
from consensus_lab.site.browser.schedules import search
from consensus_lab.user_code.time_limit import rule_limit
from tests.site.browser.harmless_edits import HARMLESS
from tests.site.browser.wrong_edits import Edit, mechanical, offered, ours

TWO_CRASHES = {"crashes": 2, "timeouts": 2}
ATTACKS = {  # a cast, with a bound for a search or a number of events for random runs
    "ping": [("", {"crashes": 3, "losses": 3, "duplicates": 3}), ("", 10_000), ("seat=Z9", 2_000)],
    "copies": [("", TWO_CRASHES | {"duplicates": 1}), ("", 30_000)],
    "clocks": [("", {"copies": 2}), ("", 10_000)],
    "transactions": [
        (f"work={work}", how)
        for work in ("sum", "read-twice", "list-twice", "deposits")
        for how in (TWO_CRASHES, 5_000)
    ],
    "two-phase-commit": [("", TWO_CRASHES), ("", 25_000), ("participants=3,unwilling=p1", 15_000)],
    "three-phase-commit": [
        ("participants=3", {"crashes": 1, "timeouts": 4, "timers": "late"}),
        ("", {"crashes": 2, "timeouts": 4, "timers": "late"}),
        ("participants=3", 30_000),
        ("participants=3,unwilling=p1", 10_000),
    ],
    "voting": [("", TWO_CRASHES), ("proposers=3,acceptors=4", 15_000)],
    "paxos": [("acceptors=2,learners=1", {"crashes": 1, "timeouts": 1}), ("", 20_000), ("servers=3,nack=yes", 10_000)],
    "multi-paxos": [("clients=3,calls=3,snapshot_every=3", 25_000)],
    "election": [("zxids=1.2+1.1+1.3", 15_000), ("servers=4", 10_000)],
    "zab": [("writes=5,window=2", 20_000)],
    "zookeeper": [("", 8_000)],
}


def verdict_on(edit: Edit):
    performance, rules = as_written(edit.story)
    edits = Edits(rules, {edit.rule: edit.text})
    with edits.in_force(), rule_limit():
        return search(performance, performance.start, [], {}, lambda progress: None, edits)


def _attack(protocol, variant, number):
    words, how = _attacks(protocol, variant)[number]
    cast = make_cast(protocol, [*variant, *read_parameters(words)])
    if isinstance(how, int):
        failure = Campaign(cast, menu_of(cast)).run(range(50_000, 50_000 + how // 10), events=how)
        return str(failure.error) if failure else ""
    verdict = cast.invariants and explore(cast, states=150_000, engine="python", **how).judge(Always(cast.invariants))
    return verdict.finding if verdict and verdict.ruling is Ruling.FALSIFIED else ""


_attack_on_the_original = cache(_attack)


def _attacks(protocol: str, variant):
    """Without a row, ten times the random runs of the protocol's descriptor."""
    plan = descriptor(protocol).fitting(variant).edits
    return ATTACKS.get(protocol) or [(words, 10 * plan.events) for words in plan.random]


def broken_promise(edit: Edit) -> str:
    """What the oracle finds with this edit, in an attack that the original rules withstand."""
    performance, rules = as_written(edit.story)
    cast = performance.scenario.cast
    variant = variant_of(cast.protocol, cast.parameters)
    for number in range(len(_attacks(cast.protocol, variant))):
        with Edits(rules, {edit.rule: edit.text}).in_force(), rule_limit():
            found = _attack(cast.protocol, variant, number)
        if found and not _attack_on_the_original(cast.protocol, variant, number):
            return found
    return ""


def outcome_of(edit: Edit) -> tuple[str, str]:
    """One of refuted, missed, FALSE GREEN, green and neutral, with the reason. The last two withstood the oracle."""
    found = verdict_on(edit)
    if found.ruling == "falsified" and not found.inherited:
        return "refuted", found.headline
    broken = f"a wrong answer; {found.headline}" if edit.known_wrong else broken_promise(edit)
    if found.ruling == "proved":
        if f"{edit.rule}: {edit.what}" not in HARMLESS.get(edit.story.partition("/")[0], ()):
            broken = broken or "it is not listed in harmless_edits.py"
        return "FALSE GREEN" if broken else "green", broken
    return "missed" if broken else "neutral", broken or f"{found.headline} {found.details[0]}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("protocols", nargs="*", default=protocols())
    parser.add_argument("--every", type=int, default=1, help="take every Nth mechanical edit; 0: none")
    parser.add_argument("--large-every", type=int, help="the same for the protocols that are never green")
    parser.add_argument("--mechanical", action="store_true", help="leave out our wrong answers")
    options, total = parser.parse_args(), Counter()
    for protocol in options.protocols:
        every = options.every if descriptor(protocol).edits.proof else options.large_every or options.every
        made, counts, begun = list(mechanical(protocol)), Counter(), time.process_time()
        for edit in [*(() if options.mechanical else ours(protocol)), *(made[::every] if every else ())]:
            outcome, reason = outcome_of(edit)
            counts[outcome] += 1
            print(f"  {outcome}: {edit} | {reason[:140]!r}", flush=True)
        size = f"{len(offered(protocol))} rules, {len(made)} mechanical edits"
        print(f"{protocol} ({size}): {dict(counts)}, {time.process_time() - begun:.0f} s", flush=True)
        total += counts
    wrong = total["refuted"] + total["missed"] + total["FALSE GREEN"]
    print(f"{total.total()} edits: {dict(total)}. Refuted: {total['refuted']} of {wrong} that break a promise.")
    return int(total["FALSE GREEN"] > 0 or total["refuted"] < 0.9 * wrong)


if __name__ == "__main__":
    sys.exit(main())
