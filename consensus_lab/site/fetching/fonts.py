"""Fetches the fonts of the pages."""

import shutil
from pathlib import Path, PurePosixPath

from consensus_lab.site.fetching.archives import checksum
from consensus_lab.site.fetching.package_cache import cache_folder, cached
from consensus_lab.site.fetching.pinned import Package, Pin, pinned_files

FONT_PACKAGES = (
    Package(
        "@fontsource-variable/source-serif-4",
        "6.0.3",
        {
            "files/source-serif-4-latin-wght-normal.woff2": Pin(
                53_996, "e8000c959fb0cd87adafadd4d31f0c1eabd847b989f2c55b5104d10a56f2e2fc"
            ),
            "files/source-serif-4-latin-wght-italic.woff2": Pin(
                55_236, "962e8716c6a69f4c2ec1b29423d4ca05c874f0a4c070a9efb2dfb936c651f450"
            ),
            "LICENSE": Pin(4_400, "5f94c3fd3a23131a417ab5a0c8452de57e70c3cfb9f604d88241f7065ebf9fd9"),
        },
    ),
    Package(
        "@fontsource-variable/source-sans-3",
        "5.3.2",
        {
            "files/source-sans-3-latin-wght-normal.woff2": Pin(
                28_872, "19143dca075972bc84e3fd9eab7416dd40cc565dccb2435a044bdfabe060c7d5"
            ),
            "files/source-sans-3-latin-wght-italic.woff2": Pin(
                28_460, "5fbc14d56cea35e60596c72ca969b349443c6a536f74e11748eed8b3a396e61d"
            ),
            "LICENSE": Pin(4_314, "18aabf190848725e2576eefb5c29ba06aac1029d02132252a7f312eac2e50cf3"),
        },
    ),
)


def add_fonts(folder: Path) -> str | None:
    """Copy the fonts that `player/look.css` names. Return None, or a sentence on why they are missing."""
    folder.mkdir(exist_ok=True)
    version = checksum([repr(FONT_PACKAGES).encode()])
    fonts = cached(cache_folder() / f"fonts-{version}", _fetch_fonts)
    if isinstance(fonts, str):  # It is no folder, but the reason why the fonts could not be fetched.
        return f"the pages use the reader's own fonts: {fonts}"
    for file in fonts.glob("[!.]*"):
        shutil.copy(file, folder)
    return None


def _fetch_fonts(workspace: Path) -> Path | str:
    served = workspace / "served"
    served.mkdir()
    for package in FONT_PACKAGES:
        files = pinned_files(package)
        if isinstance(files, str):
            return files
        font_name = PurePosixPath(package.name).name
        (served / f"{font_name}-licence.txt").write_bytes(files.pop("LICENSE"))
        for path, data in files.items():
            (served / PurePosixPath(path).name).write_bytes(data)
    return served
