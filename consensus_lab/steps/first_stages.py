"""The projects that lead from single rules to a whole protocol. An ending on the path offers their first stage."""

from consensus_lab.grading.lessons import Lesson
from consensus_lab.language.sentences import tr
from consensus_lab.steps.path import last_project, stops


def opens_with_first_stage(lesson: Lesson) -> bool:
    """Whether a learner begins this project without its handout, because the first stage's section says enough."""
    if lesson.own or not lesson.is_project:
        return False
    return any(project.offer and project.lesson == lesson.name for stop in stops() for project in stop.projects)


def outlook(lesson: Lesson) -> str:
    """A sentence on where such a project leads. It is empty for other lessons, and in a kit that ends earlier."""
    if not opens_with_first_stage(lesson) or last_project() is None:
        return ""
    return tr("Where this ends: in project 23, real servers run on a replicated log that is entirely yours.")
