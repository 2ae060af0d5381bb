import pytest


@pytest.fixture
def student(browser, address):
    """With an empty storage, which is left empty."""
    from tests.site.workbench.student import Student

    yield Student(browser, address)
    browser.get("about:blank")
    origin = address.removesuffix("/course/")
    browser.execute_cdp_cmd("Storage.clearDataForOrigin", {"origin": origin, "storageTypes": "local_storage"})
