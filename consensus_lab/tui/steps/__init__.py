"""The steps of a lesson on the screen: see a run fail, be the node, and write the rule."""

PREFIX = "steps:"
"""How the name of a row of the start page begins that leads into the steps. The name of a lesson follows."""
CONTINUE = PREFIX + "continue"
"""The row that leads to where the learner has stopped, or else to the beginning of the path."""
SYSTEM = PREFIX + "system:"
"""How the name of a row begins that runs a real system on the learner's rules. The name of its subject follows."""
