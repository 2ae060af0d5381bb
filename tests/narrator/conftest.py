"""The gradings of these tests start from a warm process."""

from tests.grading.warm import quickest_start, warm_gradings  # noqa: F401
