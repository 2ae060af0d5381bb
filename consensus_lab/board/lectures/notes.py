"""The teacher's notes as Markdown, for `play --notes` and for the lecture's page."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from consensus_lab.board.lectures.reading import Lecture, Segment
from consensus_lab.board.lectures.runs import Run
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.narration import Poll

Quote = Callable[[str], str]


def notes(lecture: Lecture, runs: Sequence[Sequence[Run]], quote: Quote = str) -> Iterator[str]:
    """The paragraphs. `quote` keeps the teacher's words from being read as markup."""
    yield f"# {quote(lecture.title)}"
    yield quote(lecture.point)
    minute = 0
    for number, (part, shown) in enumerate(zip(lecture.parts, runs, strict=True), 1):
        yield f"## {number}. {quote(part.heading or ' | '.join(run.title for run in shown))}"
        facts = [tr("Minutes {first}-{last}", first=minute, last=minute + part.minutes)] * bool(part.minutes)
        for stretch, run in zip(part.stretches, shown, strict=True):
            rounds = tr("rounds {first}-{last}", first=run.rounds[0], last=run.rounds[-1])
            facts.append(quote(stretch.name) + f", {rounds}" * (part.kind != "free"))
        yield from [f"*{' · '.join(facts)}*"] * bool(facts)
        yield from filter(None, _told(part, shown, quote))
        minute += part.minutes


def questions(part: Segment, runs: Sequence[Run]) -> dict[int, Poll]:
    """Those that a story asks within its stretch, by their rounds."""
    if part.kind != "story":
        return {}
    deck, polls = runs[0].deck, runs[0].deck.telling.polls
    return {at: polls[steps] for steps in polls if (at := deck.round_of(steps)) in runs[0].rounds[:-1]}


def _told(part: Segment, runs: Sequence[Run], quote: Quote) -> Iterator[str]:
    yield _answers(part.poll, quote) if part.poll else ""
    yield "\n".join(f"- {quote(line)}" for line in part.lines)
    yield from map(quote, part.notes)
    for at, poll in questions(part, runs).items():
        yield f"**{tr('Ask in round {at}:', at=at)}** {quote(translated(poll.question))} {_answers(poll, quote)}"
    for question, at, keys, outcome in part.what_ifs:
        pressed = tr("In round {at}, press {keys}.", at=at, keys=f"**{quote(keys)}**")
        yield f"**{quote(question)}** {pressed} {quote(outcome)}"


def _answers(poll: Poll, quote: Quote) -> str:
    answers = (quote(translated(answer)) for answer in poll.answers)
    return " / ".join(f"**✓ {text}**" if place == poll.right else text for place, text in enumerate(answers))
