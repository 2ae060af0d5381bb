from tests.grading.warm import quickest_start, warm_gradings  # noqa: F401
from tests.steps.own_lesson import lesson  # noqa: F401
