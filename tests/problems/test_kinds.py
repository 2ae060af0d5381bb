"""Each kind has varied answers, a run that plays, and a key that follows from the sheet alone."""

import re
from collections import Counter
from functools import cache
from itertools import combinations, islice

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.language.catalogue import speaking
from consensus_lab.problems.catalogue import all_kinds, kinds_by_chapter, problems_of
from consensus_lab.scenarios.catalogue import protocols
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.chapters import chapters
from consensus_lab.site.sources import SOURCES

CHAPTERS, KINDS = kinds_by_chapter(), all_kinds()
every_kind = pytest.mark.parametrize("name", KINDS)


@cache
def drawn(name, seed, count):
    return list(islice(problems_of(KINDS[name], str(seed)), count))


@pytest.fixture
def problems(name, first_seed, amount):
    return drawn(name, first_seed, amount(20, soak=100))


def test_each_chapter_has_problems_and_the_manual_names_each_kind():
    assert {each.page for each in chapters()} <= {*CHAPTERS}, "list kinds for it under [problems] in a protocol.toml"
    assert {*CHAPTERS} <= {*protocols(), *(page.stem for page in SOURCES.glob("pages/*.md"))}
    ours = [name for name, kind in KINDS.items() if kind.__module__.startswith("consensus_lab.problems.")]
    assert len(ours) >= 20  # the manual leaves those in a protocol's folder to `problems --list`
    assert not CHAPTERS.keys() & KINDS.keys()
    for folder in ("pages", "zh"):
        manual = (SOURCES / folder / "problems.md").read_text(encoding="utf-8")
        assert [name for name in ours if f"`{name}`" not in manual] == []


@pytest.mark.long
@pytest.mark.sample("may-propose", "fill-the-slots", "broken-rule", "who-", "diff-", "stale-read", "session-expiry")
@every_kind
def test_no_constant_answer_is_right_more_than_half_of_the_time(problems):
    by_text = Counter(tuple(each.right) for each in problems)
    by_place = Counter(tuple(map(each.options.index, each.right)) for each in problems if each.options)
    everything = sum(each.right == each.options for each in problems)
    assert max(everything, *by_text.values(), *by_place.values()) <= len(problems) / 2
    assert len({each.asked for each in problems}) == len({(each.asked, *each.right) for each in problems})


@pytest.mark.long
@every_kind
def test_the_run_file_repeats_the_run_of_the_key(name, first_seed, amount, tmp_path):
    for problem in drawn(name, first_seed, amount(1, soak=100))[::20]:
        (tmp_path / "run.txt").write_text(problem.script, encoding="utf-8")
        played = load_scenario(str(tmp_path / "run.txt")).perform()
        assert played.succeeded, played.failure or played.unexpected
        assert [(s.choice, s.now) for s in played.trace] == [(s.choice, s.now) for s in problem.run.steps]
        deck = deck_of(played)
        assert deck.slide(deck.last).sentence


@pytest.mark.long
def test_a_seed_gives_the_same_runs_in_chinese():
    english = [next(problems_of(kind, "1")) for kind in KINDS.values()]
    with speaking("zh"):
        chinese = [next(problems_of(kind, "1")) for kind in KINDS.values()]
    for one, other in zip(english, chinese, strict=True):
        assert [step.choice for step in one.run.steps] == [step.choice for step in other.run.steps]
        assert (len(one.options), len(one.right)) == (len(other.options), len(other.right))
        assert all(re.search("[一-鿿]", text) for text in (other.title, other.given, other.question, other.reason))


# -- a student, who has only the sheet and the chapter's rule ----------------------------------------------------------


def highest(cells, otherwise):
    votes = [cell.split()[::-1] for cell in cells if cell != "—"]
    return max(votes)[1] if votes else otherwise


def may_propose(given, rows):
    return {highest(three, re.search(r"wants (\w+)", given)[1]) for three in combinations(dict(rows).values(), 3)}


def fill_the_slots(given, rows):
    commands = [highest(column, None) for column in list(zip(*rows, strict=True))[1:]]
    return {f"{each or 'no-op'} in slot {at + 1}" for at, each in enumerate(commands) if any(commands[at:])}


def broken_rule(given, rows):
    promised, reports = {}, {}
    for number, event in rows:
        node, ballot = event[:2], re.search(r"1\.p\d", event)[0]
        if "proposes" in event:
            value = re.search(r"proposes (\w+)", event)[1]
            if highest([reports[each, ballot] for each in re.findall(r"a\d", event)], value) != value:
                return {f"{number}C"}
        elif ballot < promised.get(node, ""):
            return {f"{number}{'B' if 'accepts' in event else 'A'}"}
        promised[node] = ballot
        reports.setdefault((node, ballot), event.partition("reports ")[2] or "—")
    return set()


def who_wins(given, rows):
    up = [(epoch, zxid, node) for node, epoch, zxid in rows if node not in given]
    return {max(up)[2] if len(up) >= 3 else "nobody"}


def diff_trunc_snap(given, rows):
    leader, own = (log.split(", ") for _, log in rows)
    if own[-1] in leader[-int(re.search(r"last (\d)", given)[1]) :]:
        return {"DIFF", *leader} - {*own}
    return {"TRUNC", *own} - {*leader} if own[-1] > leader[-1] else {"SNAP"}


def possible_logs(given, rows):
    ends = sorted(int(zxid[2]) for _, zxid in rows)[2:]
    return {f"[{' '.join(f'1.{at + 1}' for at in range(end))}]" for end in ends}


def stale_read(given, rows):
    totals, least = [0], 0
    for _, event in rows:
        numbers = list(map(int, re.findall(r"\d+", event)))
        totals += numbers * ("raises" in event)
        least = (numbers or totals)[-1] if event[0] == "A" else least
    return {str(total) for total in totals if total >= least}


def session_expiry(given, rows):
    return {f"{max(at for at, event in rows if 'ping' in event or 'back' in event) + 10:g}"}


def expiry_bucket(given, rows):
    return {f"{float(*session_expiry(given, rows)) // 2 * 2 + 2:g}"}


def who_is_master(given, rows):
    found, node, silent = set(), "", None
    for number, event in rows:
        if "crashes" in event:
            silent = 0
        elif "pass" in event and silent is not None:
            silent += int(event.split()[-2])
        elif "Create" in event and (not node or ("EPHEMERAL" in node and (silent or 0) > 10)):
            node, silent = event, None
            found.add(f"step {number}")
    return found


@pytest.mark.long
@pytest.mark.parametrize("name", [name for name in KINDS if name.replace("-", "_") in globals()])
def test_the_sheet_alone_leads_to_exactly_the_key(name, problems):
    for problem in problems:
        assert globals()[name.replace("-", "_")](problem.given, problem.table[1:]) == {*problem.right}, problem.asked


@pytest.mark.parametrize("name", ["frame-length", "session-expiry", "expiry-bucket"])
def test_the_sum_in_the_reason_leads_to_the_answer(name):
    for problem in drawn(name, 1, 4):
        total = sum(map(float, re.search(r"[\d.]+( \+ \d+)+", problem.reason)[0].split("+")))
        assert float(*problem.right) == pytest.approx(total // 2 * 2 + 2 if name == "expiry-bucket" else total)


def test_a_statement_is_explained_only_where_it_occurs():
    for problem in drawn("who-waits", 1, 12):
        for word in (" ReadAll", " eve"):
            assert (word in problem.given) == (word in str(problem.table))
