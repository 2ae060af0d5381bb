from tests.zookeeper.testing.patient import patient  # noqa: F401 - for all tests here
