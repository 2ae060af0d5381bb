"""Says how the protocol of a run differs from the real one, so that nobody blames the real one for a failure."""

from consensus_lab.kernel import Cast, Process
from consensus_lab.language.sentences import in_english, tr, translated
from consensus_lab.plugins.descriptor import Descriptor, descriptor_of
from consensus_lab.presentation.facts import Names
from consensus_lab.scenarios.free.boards import title_of_variant


def variant_of(cast: Cast) -> str:
    """What the descriptor says about the variant that a cast runs. Empty if the cast runs the standard protocol."""
    subject = descriptor_of(cast)
    standard_titles = {subject.variant_titles.get(parameters) for parameters in subject.standard_variants}
    title = title_of_variant(cast)
    if not title:
        return _wrong_rules(cast, subject)
    return "" if title in standard_titles else translated(title)


def is_called_broken(stated_variant: str, cast: Cast) -> bool:
    """Whether the author of a story, or else of the cast's descriptor, has called its variant broken or unsafe."""
    with in_english():  # The author's own words count, and not their translation.
        label, _, _ = (stated_variant or variant_of(cast)).lower().partition(":")
    return "broken" in label or "unsafe" in label


def _wrong_rules(cast: Cast, subject: Descriptor) -> str:
    """Name those of the subject's wrong variants that a cast has in place of the usual classes."""
    module = subject.absolute(subject.wrong_variants)
    classes = [value for value in cast.parameters.values() if isinstance(value, type) and issubclass(value, Process)]
    names = Names(cls.__name__ for cls in classes if cls.__module__ == module)
    return tr("Broken on purpose: {names}", names=names) if names else ""
