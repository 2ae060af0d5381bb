from tests.grading.warm import quickest_start, warm_gradings  # noqa: F401 - fixtures
