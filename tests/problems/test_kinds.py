"""Each kind defeats its misconceptions and blind answers, has a run that plays, and a key that the sheet leads to."""

import re
from collections import Counter
from functools import cache
from itertools import combinations, permutations
from random import Random

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.course.steps.path import stops
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.catalogue import protocols
from consensus_lab.problems import catalogue
from consensus_lab.problems.catalogue import all_kinds, kinds_by_chapter, problems_of, warm_up
from consensus_lab.problems.problem import ASKING_FOR_SCHEDULE, BALANCE_OF, Problem
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.chapters import chapters
from consensus_lab.site.sources import SOURCES
from consensus_lab.site.tables import problem_table
from consensus_lab.zookeeper.teaching.problems import _firing, _succeeding
from tests.problems import solvers

CHAPTERS, KINDS = kinds_by_chapter(), all_kinds()
GOES_AT_ONCE = "An ephemeral node is deleted as soon as its owner crashes."


every_kind = pytest.mark.parametrize("name", KINDS)


@cache
def drawn(name, seed, count):
    return [next(problems_of(KINDS[name], f"{seed}/{student}")) for student in range(count)]


@pytest.fixture(scope="module", autouse=True)
def _forget_the_problems():
    """The garbage collector would walk over their runs during all later tests."""
    yield
    drawn.cache_clear()


@pytest.fixture
def problems(name, first_seed, amount):
    return drawn(name, first_seed, amount(4, soak=50))


def test_each_chapter_has_problems_and_the_manual_names_each_kind():
    with_practice = {each.page for each in chapters()} - {stops()[-1].page}  # No section follows the path's finale.
    assert with_practice <= {*CHAPTERS}, "list kinds for it under [problems] in a protocol.toml"
    assert {*CHAPTERS} <= {*protocols(), *(page.stem for page in SOURCES.glob("pages/*.md"))}
    assert not CHAPTERS.keys() & KINDS.keys()
    for folder in ("pages", "zh"):
        assert "<!-- problems: -->" in (SOURCES / folder / "problems.md").read_text(encoding="utf-8")
    table = problem_table()
    assert [name for name in KINDS if f"`{name}`" not in table] == []


def test_a_kind_from_another_package_keeps_its_draws():
    def mine(rng):
        return Problem(None, "given", [], "question", "reason", [str(rng.random())])

    assert next(problems_of(mine, "x")).right == [str(Random("x/mine/3").random())]


def check_misconceptions(problem):
    assert problem.mistakes, "name the usual misconceptions of this kind in `mistakes`"
    for idea, answer in problem.mistakes.items():
        if problem.options:
            assert {*answer} <= {*problem.options}, f"an answer that nobody can give proves nothing: {idea}"
            assert {*answer} != {*problem.right}, idea
        else:
            assert not {*answer} & {*problem.right}, idea


@pytest.mark.long
@every_kind
def test_no_misconception_and_no_blind_answer_passes(problems):
    for problem in problems:
        check_misconceptions(problem)
        assert problem.mistakes.keys() == problems[0].mistakes.keys(), "each must fail on every draw"
        assert problem.right
        assert not problem.options or {*problem.right} < {*problem.options}, "ticking everything must not pay"
        assert all(part.right for part in problem.parts)
    cases = [case for problem in problems for case in problem.parts]
    assert len({each.asked for each in cases}) == len({(each.asked, *each.right) for each in cases})


@pytest.mark.long
@every_kind
def test_each_case_names_its_branches_and_fits_beside_the_others(name, problems):
    assert KINDS[name] in BALANCE_OF, "name the branches of this kind's rule with @balanced"
    balance = BALANCE_OF[KINDS[name]]
    for problem in problems:
        assert bool(problem.outcomes) == (KINDS[name] in ASKING_FOR_SCHEDULE), "use @asks_for_schedule"
        assert len(problem.parts) == balance.case_count
        assert all(case.branches and {*case.branches} <= {*balance.branches} for case in problem.parts)
        for column, case in enumerate(problem.cases, 1):
            assert (case.given, case.question) == (problem.given, problem.question)
            assert case.options
            printed_rows = [(row[0], row[column]) for row in problem.table[1 : len(case.table)]]
            assert printed_rows == [tuple(row) for row in case.table[1:]]


def test_a_kind_without_misconceptions_fails_that_check():
    problem = Problem(None, "given", [], "question", "reason", ["a"], ["a", "b"], several=True)
    check_misconceptions(problem._replace(mistakes={"wrong": ["b"]}))
    for mistakes in ({}, {"right after all": ["a"]}, {"a typo": ["c"]}):
        with pytest.raises(AssertionError):
            check_misconceptions(problem._replace(mistakes=mistakes))


def test_a_kind_that_has_only_easy_draws_is_refused(monkeypatch):
    def too_easy(dice):
        return Problem(None, "given", [], "question", "reason", ["1"], mistakes={"wrong": ["1"]})

    monkeypatch.setattr(catalogue, "MOST_DRAWS", 50)
    with pytest.raises(BadInput, match="too-easy gave no problem in 50 draws"):
        next(problems_of(too_easy, "1"))


@pytest.mark.long
@every_kind
def test_a_warm_up_is_a_single_draw_that_a_sheet_would_not_keep(name, first_seed):
    problem = warm_up(KINDS[name], str(first_seed))
    assert not problem.cases
    assert problem.is_easy
    assert all({*answer} <= {*problem.options} for answer in problem.mistakes.values() if problem.options)


@pytest.mark.long
@every_kind
def test_the_reason_speaks_of_this_draw(problems):
    parts = [part for problem in problems for part in problem.parts]
    for part in parts:
        names = re.findall(r"[\w/.]*\d|/\w+|red|blue|green|yellow|white|black", part.reason)
        assert any(name in part.asked for name in names) or part.right[0].isdigit(), part.reason
    assert len({part.reason for part in parts}) >= min(4, len({tuple(part.right) for part in parts}))


@pytest.mark.long
@every_kind
def test_the_run_file_repeats_the_run_of_the_key(name, first_seed, amount, tmp_path):
    for problem in (each.parts[-1] for each in drawn(name, first_seed, amount(4, soak=50))[::5]):
        (tmp_path / "run.txt").write_text(problem.script, encoding="utf-8")
        played = load_scenario(str(tmp_path / "run.txt")).perform()
        assert played.succeeded, played.failure or played.unexpected
        assert [(s.choice, s.now) for s in played.trace] == [(s.choice, s.now) for s in problem.run.steps]
        deck = deck_of(played)
        assert deck.slide(deck.last).sentence


@pytest.mark.long
def test_a_seed_gives_the_same_runs_in_chinese(first_seed, amount):
    english = [drawn(name, first_seed, amount(4, soak=50))[0] for name in KINDS]
    with speaking("zh"):
        chinese = [next(problems_of(kind, f"{first_seed}/0")) for kind in KINDS.values()]
    for one, other in zip(english, chinese, strict=True):
        assert [step.choice for step in one.run.steps] == [step.choice for step in other.run.steps]
        assert (len(one.options), len(one.right)) == (len(other.options), len(other.right))
        assert all(re.search("[一-鿿]", text) for text in (other.title, other.given, other.question, other.reason))


# -- a student, who has only the sheet and the chapter's rule ----------------------------------------------------------


def highest(cells, otherwise):
    votes = [cell.split()[::-1] for cell in cells if cell != "—"]
    return max(votes)[1] if votes else otherwise


def is_it_chosen(given, rows):
    votes = Counter(vote for _, cell in rows for vote in cell.split(", ") if vote != "—")
    return {vote.split()[0] for vote, count in votes.items() if count >= 3} or {"none so far"}


def order_the_calls(given, rows):
    def explains(order):
        value = "nothing"
        for *_, operation in order:
            value = operation[6:-1] if "write" in operation else value
            if value not in operation:
                return False
        return not any(later[3] < call[2] for call, later in combinations(order, 2))

    return {"".join(str(row[0]) for row in order) for order in permutations(rows) if explains(order)}


def which_succeed(given, rows):
    """This and the next also show that the wrong solvers are right but for their one misconception."""
    return {f"step {number}" for number in _succeeding([event[4:] for _, event in rows])}


def which_fire(given, rows):
    return {*_firing([event[4:] for _, event in rows])}


def fill_the_slots(given, rows):
    commands = [highest(column, None) for column in list(zip(*rows, strict=True))[1:]]
    return {f"{each or 'no-op'} in slot {at + 1}" for at, each in enumerate(commands) if any(commands[at:])}


def who_wins(given, rows):
    up = [
        (*re.findall(r"[\d.]+", str(cells)), node)
        for node, *cells in rows
        if node not in given and "down" not in str(cells)
    ]
    return {max(up)[2] if len(up) >= 3 else "nobody"}


def diff_trunc_snap(given, rows):
    leader, own, *window = (cell.split(", ") for _, cell in rows)
    if own[-1] in leader[-int(window[0][0] if window else re.search(r"last (\d)", given)[1]) :]:
        return {"DIFF"} if window else {"DIFF", *leader} - {*own}
    return {"SNAP"} if own[-1] < leader[-1] else {"TRUNC"} if window else {"TRUNC", *own} - {*leader}


def stale_read(given, rows):
    totals, least = [0], 0
    for _, event in rows:
        numbers = list(map(int, re.findall(r"\d+", event)))
        totals += numbers * ("raises" in event)
        least = (numbers or totals)[-1] if event[0] == "A" else least
    return {str(total) for total in totals if total >= least}


def terms(cell):
    return [*map(int, re.findall(r"\d", cell))]


def which_logs_can_occur(given, rows):
    """The key comes from one attempt to reach each log. A term has one leader, so no other run can do better."""
    (_, own), *others = ((name, terms(log)) for name, log in rows)
    return {name for name, log in others if all(own[: own.index(t)] == log[: log.index(t)] for t in {*own} & {*log})}


def what_the_follower_does(given, rows):
    log, (previous,), (term,), entries, (commit,) = (terms(str(cell)) for _, cell in rows)
    if log[previous - 1 : previous] != [term]:
        return {"it rejects the request"}
    for index, new in enumerate(entries, previous):
        log = log if log[index : index + 1] == [new] else [*log[:index], new]
    return {f"log [{' '.join(map(str, log))}], commit index {min(commit, previous + len(entries))}"}


def session_expiry(given, rows):
    times = [cell for row in rows if re.search("ping|back", str(row)) for cell in row if isinstance(cell, float)]
    return {f"{max(times) + 10:g}"}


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


def solve(name, part):
    """Answer a case from its sheet alone, with a solver of this file or of `solvers`."""
    solver = getattr(solvers, name.replace("-", "_"), None)
    if solver:
        return solver(f"{part.given} {part.question}", dict(part.table[1:]))
    return globals()[name.replace("-", "_")](part.given, part.table[1:])


@pytest.mark.long
@pytest.mark.parametrize("name", [name for name in KINDS if name.replace("-", "_") in {*globals(), *dir(solvers)}])
def test_the_sheet_alone_leads_to_exactly_the_key(name, problems):
    for problem in problems:
        for part in problem.parts:
            assert solve(name, part) == {*part.right}, part.asked


def parts_of(name, first_seed, amount):
    return [part for problem in drawn(name, first_seed, amount(4, soak=50)) for part in problem.parts]


@pytest.mark.long
def test_a_misconception_is_not_blamed_where_it_makes_no_difference(first_seed, amount):
    """A solver that is wrong for another reason would pass for a trap, and Practice would name it falsely."""
    for part in parts_of("who-waits", first_seed, amount):
        if ("Level", "serializable") in part.table:
            assert "Every isolation level uses the same locks as serializable." in part.uncaught, part.asked
    for part in parts_of("who-is-master", first_seed, amount):
        winners = [part.table[int(step[5:])][1] for step in part.mistakes[GOES_AT_ONCE]]
        assert all("EPHEMERAL" in each and f"{each[:2]} crashes" in part.asked for each in winners[:-1]), part.asked
    for part in parts_of("next-number", first_seed, amount):
        assert int(*part.mistakes["All the nodes on a server share a single counter."]) < part.asked.count("Create(")


@pytest.mark.long
def test_a_broken_promise_is_explained_by_a_step_that_the_sheet_shows(first_seed, amount):
    for part in parts_of("broken-rule", first_seed, amount):
        if "C" not in part.branches:
            late, early = (part.table[int(number)][1] for number in re.findall(r"[Ss]tep (\d+)", part.reason))
            assert (early[:2], "1.p2" in early, "1.p1" in late) == (late[:2], True, True), part.reason


@pytest.mark.parametrize("name", ["frame-length", "session-expiry", "expiry-bucket"])
def test_the_sum_in_the_reason_leads_to_the_answer(name):
    for problem in (each.parts[0] for each in drawn(name, 1, 4)):
        total = sum(map(float, re.search(r"[\d.]+( \+ \d+)+", problem.reason)[0].split("+")))
        assert float(*problem.right) == pytest.approx(total // 2 * 2 + 2 if name == "expiry-bucket" else total)
