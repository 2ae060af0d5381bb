"""Packs the students' reports into the zip file that Moodle or Canvas imports as feedback.

Both systems find the student by the name of a file alone. **So a report goes only to the uploader of the work that it
is about,** under the number that the download gave that uploader, and never by a name in a pack or in the class list.

Moodle (mod/assign/feedback/file/importziplib.php) splits a name such as ``Ada_17_assignsubmission_file_feedback.txt``
at its underscores. The second part is the participant, so the first must have no underscore. It reads this form whether
or not the download had folders. It skips a hidden file, and one that equals the student's own file of that name.
A later import replaces the earlier feedback.txt. A group's work has the group's number, under which the report reaches
all members. But an older importer looks that number up among the participants, so we never use one that the worksheet
gives to somebody else.

**In Moodle, the grades must be uploaded first.** Importing a report creates the student's grade record, and dates it
like the submission. The importer of grades then takes our row, which has no date, for outdated. We can't safely put
the submission's date there: Moodle writes it in the teacher's language and time zone, but reads it in English and in
the server's time zone. A date that is read as later would overwrite a grade that a colleague has entered meanwhile.

Canvas (`infer_comment_context_from_filename` in app/models/abstract_assignment.rb) takes the numbers of the user and of
one of that user's uploads from the name, so the report gets the very name that the upload has in the download. Canvas
attaches it to a comment, and shows it under the upload's original name. If that was a zip file, the report must
therefore be one too, or the student could not open it. A text entry and a quiz have no upload that Canvas would accept.
"""

import hashlib
import io
import re
import zipfile
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from consensus_lab.course.classroom.class_list import Student, owners_of
from consensus_lab.course.classroom.downloads import CANVAS_QUIZ_NAME, MOODLE_NAME
from consensus_lab.course.work.archives import ZIP_ERRORS
from consensus_lab.language.sentences import tr

REPORT = "feedback.txt"
MOODLE_ENDING = f"_assignsubmission_file_{REPORT}"
SIGNATURE = "consensus-lab feedback"
"""Begins the comment of an archive that we have written. A checksum of its files follows."""
LONGEST_NAME = 40  # characters of a student's name in that of a file
READABLE_ENDINGS = (".txt", ".py", ".json", ".zip")
"""The kinds of uploads under whose name a student can open a report."""

IN_THIS_ORDER = "Upload the files in this order, because Moodle skips the grades of students who got feedback first:"
FIRST_STEP = '1. First upload the grades in {file}, with "Upload grading worksheet".'
SECOND_STEP = '2. Then upload the feedback in {file}, with "Upload multiple feedback files in a zip".'
GRADES_FIRST = "Upload the grades before {file}, because Moodle skips the grades of students who got feedback first."


def return_addresses(uploads: Mapping[str, Sequence[str]], students: Sequence[Student]) -> dict[str, str]:
    """The name that the report must have in the archive, for each uploader who can safely be sent one.

    `uploads` has the names of each uploader's files or folders in the download.
    """
    addresses = {}
    for uploader, names in uploads.items():
        address = _moodle_address(uploader, names[0], students) or _canvas_address(names)
        if address:
            addresses[uploader] = address
    return addresses


def _moodle_address(uploader: str, upload: str, students: Sequence[Student]) -> str:
    match = re.fullmatch(MOODLE_NAME, upload)
    if not match or not match["number"]:  # The default group has no number.
        return ""
    with_that_number = {student for student in students if student.alias and student.account == match["number"]}
    if not with_that_number.issubset(owners_of(uploader, students)):
        return ""
    name = " ".join(re.findall(r"[^\W_]+", match["name"][:LONGEST_NAME])) or "Participant"
    return f"{name}_{match['number']}{MOODLE_ENDING}"


def _canvas_address(uploads: Sequence[str]) -> str:
    for upload in sorted(uploads):
        is_of_assignment = not re.fullmatch(MOODLE_NAME, upload) and not re.fullmatch(CANVAS_QUIZ_NAME, upload)
        if is_of_assignment and upload.lower().endswith(READABLE_ENDINGS):
            return upload
    return ""


def order_of_uploads(grades: Path | None, archive: Path, addresses: Iterable[str]) -> list[str]:
    """Tell the teacher when to upload the archive with these return addresses. Only Moodle needs a certain order."""
    if not any(address.endswith(MOODLE_ENDING) for address in addresses):
        return []
    if grades is None:
        return [tr(GRADES_FIRST, file=archive)]
    return [tr(IN_THIS_ORDER), f"  {tr(FIRST_STEP, file=grades)}", f"  {tr(SECOND_STEP, file=archive)}"]


def feedback_archive(reports: Mapping[str, str]) -> bytes:
    """Zip these reports, which are keyed by their return addresses."""
    files = {}
    for address, report in reports.items():
        content = report.encode()
        files[address] = _zipped({REPORT: content}) if address.lower().endswith(".zip") else content
    return _zipped(files)


def is_feedback_archive(path: Path) -> bool:
    """Whether we have written this file, and nobody has changed it since. Only such a file may be replaced."""
    try:
        with zipfile.ZipFile(path) as archive:
            return archive.comment == _signature_of(archive.infolist())
    except ZIP_ERRORS:
        return False


def _zipped(files: Mapping[str, bytes]) -> bytes:
    output = io.BytesIO()
    with zipfile.ZipFile(output, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
        archive.comment = _signature_of(archive.infolist())
    return output.getvalue()


def _signature_of(members: Iterable[zipfile.ZipInfo]) -> bytes:
    contents = ascii([(member.filename, member.CRC) for member in members])
    return f"{SIGNATURE} {hashlib.sha256(contents.encode()).hexdigest()}".encode()
