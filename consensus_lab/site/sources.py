"""Where the pages are: `site/` in a checkout, and a copy inside the package where a wheel was installed."""

from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[1]
REPOSITORY = PACKAGE.parent
SOURCES = PACKAGE / "_site" if (PACKAGE / "_site").is_dir() else REPOSITORY / "site"
