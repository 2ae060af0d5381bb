"""The commands that `check` suggests: a protocol's default search, those to try next, and a longer search.

The searches come from the table `check` of a descriptor. Each is written as the options that a user would type.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.verdict import Verdict
from consensus_lab.kernel import Cast
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.language.command_lines import shell_line
from consensus_lab.language.sentences import language_option, tr, translated
from consensus_lab.plugins.descriptor import Check, Descriptor, descriptor_of
from consensus_lab.scenarios.targets import cast_of, protocol_and_role


class Suggestion(NamedTuple):
    """A command, and a sentence that says what it is for."""

    purpose: str
    command: str


def options_of(search: Check) -> list[str]:
    """Return the words with which a user would ask for this search."""
    return [*_cast_option(read_parameters(search.cast)), *search.options.split()]


def _cast_option(parameters: Iterable[tuple[str, str]]) -> list[str]:
    text = ",".join(f"{name}={value}" for name, value in parameters)
    return ["--cast", text] if text else []


def command_line(target: str, options: Sequence[str] = (), command: str = "check") -> str:
    return shell_line(["consensus-lab", command, target, *options]) + language_option()


def checks_of(target: str) -> tuple[Check, ...]:
    """Return the default search of a protocol, followed by those to try next. Raises BadInput for an unknown target.

    A story or a user's class has none, because the descriptor's searches were chosen for other casts and rules.
    """
    playing = protocol_and_role(target)
    if playing is None:
        return ()
    _, users_classes = playing
    if users_classes:
        return ()
    return descriptor_of(cast_of(target, search=True)).checks


def next_searches(target: str, searches: Iterable[Check]) -> list[Suggestion]:
    suggestions = []
    for search in searches:
        line = command_line(target, options_of(search), search.command)
        suggestions.append(Suggestion(translated(search.about), line))
    return suggestions


def search_with_lost_disk(target: str) -> Suggestion | None:
    """Suggest the protocol's search that shows the harm of a lost disk, if it has one."""
    searches = [search for search in checks_of(target) if "--wipes" in search.options.split()]
    return next(iter(next_searches(target, searches)), None)


def default_search(target: str, parameters: str, cast: Cast) -> Suggestion | None:
    """Suggest the protocol's default bound for the rules that the user has chosen. None if there is no such bound.

    `parameters` is the text of the user's option --cast, and `cast` is what the user has searched.
    """
    subject = descriptor_of(cast)
    is_story = protocol_and_role(target) is None
    if is_story or not subject.checks:
        return None
    default = subject.checks[0]
    rules = _parameters_of_rules(dict(read_parameters(parameters)), cast, subject)
    merged = dict(read_parameters(default.cast))
    if rules or not checks_of(target):
        # The default's own choice of rules must not replace the user's, even if the user has relied on the cast's.
        merged = {name: value for name, value in merged.items() if name not in subject.rules} | rules
    options = [*_cast_option(merged.items()), *default.options.split()]
    return Suggestion(tr("The protocol's default bound is likely to finish:"), command_line(target, options))


def _parameters_of_rules(typed: Mapping[str, str], cast: Cast, subject: Descriptor) -> dict[str, str]:
    """Select the typed parameters that choose rules, such as a variant or a class, and not the size of the cast."""
    classes = [name for name, value in cast.parameters.items() if callable(value)]
    choosing_rules = {*subject.rules, *classes}
    return {name: value for name, value in typed.items() if name in choosing_rules}


def longer_search(
    target: str, options: Mapping[str, Sequence[str]], budget: Budget, verdict: Verdict
) -> Suggestion | None:
    """Suggest the same search with a higher value of the limit that has ended it.

    `options` has the words of each option of the search, by the option's name. Return None if no option sets that
    limit, or if the longer search would not fit into memory.
    """
    progress = verdict.progress
    higher_limit = budget.higher_limit(verdict.stopped, progress.distinct, progress.memory)
    if budget.limit_name(verdict.stopped) is None and progress.walks and budget.seconds is not None:
        # The usual number of walks was reached. With --seconds, they go on for that long.
        higher_limit = ("seconds", math.ceil(budget.seconds))
    if higher_limit is None:
        return None
    name, value = higher_limit
    raised = {**options, name: [f"--{name}", str(value)]}
    words = [word for option in raised.values() for word in option]
    return Suggestion(tr("To search further, raise the limit that ended the search:"), command_line(target, words))
