"""The steps of a unit on the screen: see a run fail, be the node, and write the rule.

Begin with `walk`, which knows the page in sight and needs no terminal. `screen` binds the keys to it, `pages` draws it,
and `writing` is the page with the editor. These are the parts of one step, with settings that stay in memory:

    >>> from consensus_lab.course.steps.preferences import Preferences
    >>> from consensus_lab.grading.lessons import find_lesson
    >>> from consensus_lab.tui.course.progress import Place, Progress
    >>> from consensus_lab.tui.course.walk import Walk
    >>> place = Place(find_lesson("paxos"), "make-the-promise")
    >>> walk = Walk(place, Progress(Preferences()))
    >>> [part.name for part in walk.current.parts]
    ['SITUATION', 'STORY', 'TURN', 'RULE', 'WRITING']
"""

PREFIX = "steps:"
"""How the name of a row of the start page begins that leads into the steps. The name of a lesson or unit follows."""
CONTINUE = PREFIX + "continue"
"""The name that leads to where the learner has stopped, or else to the beginning of the path."""
ENTRANCE = PREFIX + "entrance"
"""The name that leads to the path's second entrance."""
SYSTEM = PREFIX + "system:"
"""How the name of a row begins that runs a real system on the learner's rules. See `entries.row_name`."""
