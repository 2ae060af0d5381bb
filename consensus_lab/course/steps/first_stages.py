"""The projects that lead from single rules to a whole protocol. An ending on the path offers their first stage."""

from consensus_lab.course.steps.path import stops
from consensus_lab.grading.lessons import Lesson


def opens_with_first_stage(lesson: Lesson) -> bool:
    """Whether a learner begins this project without its handout, because the first stage's section says enough."""
    if lesson.own or not lesson.is_project:
        return False
    return any(project.offer and project.lesson == lesson.name for stop in stops() for project in stop.projects)
