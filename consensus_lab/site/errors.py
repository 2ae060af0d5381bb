"""The one error of a build, as a sentence."""

from consensus_lab.scenarios.user_files import BadInput


class BuildFailed(BadInput):
    """The site cannot be built: what is wrong, on which page and line, and what is allowed."""
