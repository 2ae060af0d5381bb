import pytest


@pytest.fixture
def newcomer(browser, address):
    """The browser with nothing in its storage, which is left empty. It keeps its snapshot of Python, to save time."""
    origin = {"origin": address.removesuffix("/course/"), "storageTypes": "local_storage"}
    browser.get("about:blank")
    browser.execute_cdp_cmd("Storage.clearDataForOrigin", origin)
    yield browser
    browser.get("about:blank")
    browser.execute_cdp_cmd("Storage.clearDataForOrigin", origin)
