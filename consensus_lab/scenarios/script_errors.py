"""The errors of a story that cannot be read, or that does not do what it says."""

from consensus_lab.language.bad_input import BadInput


class Unmet(AssertionError):
    """A claim of the script is false. The text contains the claim, and what is true instead."""

    def __init__(self, text: str, claim: str = "", found: str = "") -> None:
        super().__init__(text)
        # For a claim about a world, these are the two parts of the text: what was claimed, and what is true instead.
        self.claim = claim
        self.found = found


class ScriptError(BadInput, Unmet):
    """A line that cannot be read, or a step that cannot happen, with the file and the line."""

    def __init__(self, where: str, number: int, sentence: str) -> None:
        super().__init__(f"{where}, line {number}: {sentence}")
        self.line = number
