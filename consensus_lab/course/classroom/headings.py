"""The headings by which the columns of a class list are recognized, after `letters` has reduced them."""

from functools import lru_cache

from consensus_lab.course.classroom.cells import letters

HEADINGS = {
    "name": "fullname studentname student name vollstandigername nomcomplet nombrecompleto 姓名 全名 学生姓名 学生",
    "first": "firstname givenname first vorname prenom 名 名字",
    "last": "lastname surname familyname last nachname nom 姓 姓氏",
    "id": "idnumber sisuserid studentid studentnumber matrikelnummer 学号 sisloginid username id",
    "email": "emailaddress email mail emailadresse 邮箱 电子邮件 电子邮件地址 email地址",
    "account": "identifier canvasuserid id 标识符 识别码 identificador identificativo identifiant",
    "group": "group groupname team gruppe groupe grupo 群组 小组",
}
"""The possible headings of each field. If a list has several of them, the first one whose cell is filled counts."""
SYNONYMS = {
    "first": "forename forenames firstnames givennames vornamen prenoms voornaam",
    "last": "surnames lastnames familynames familienname nomdefamille apellido apellidos cognome sobrenome achternaam",
    "name": "names fullnames students studentnames studentsname studentsnames nameofstudent participant participants "
    "classlist roster namen studierende teilnehmer etudiant etudiants noms nomprenom nometprenom nombre nome "
    "nomecompleto naam 名单 学生名单 学员 学员姓名 氏名",
}
"""Less certain headings for the names. Each counts only if the list has no other column for that part of the name."""
STANDARD_HEADINGS = {"name": "Name", "first": "First name", "last": "Last name"}
FULL_NAME = frozenset({"fullname", "vollstandigername", "nomcomplet", "nombrecompleto", "姓名", "全名", "学生姓名"})
"""The headings under which there is surely a whole name. Under "Name", there may be only half of one."""


def fields_in(headings: list[str]) -> set[str]:
    """Return the fields of a student for which this row has a heading, such as "name" and "id"."""
    reduced = {letters(heading) for heading in headings}  # "First name" becomes "firstname"
    return {field for field, known in HEADINGS.items() if reduced.intersection(known.split())}


def without_synonyms(headings: list[str]) -> list[str]:
    """Replace a heading such as "Forename" by the standard one, unless another column already has that field."""
    standard = list(headings)
    for field, synonyms in SYNONYMS.items():
        present = fields_in(standard)
        if field in present or {"first", "last"} <= present:
            continue
        for column, heading in enumerate(standard):
            if letters(heading) in synonyms.split():
                standard[column] = STANDARD_HEADINGS[field]
                break
    return standard


@lru_cache(maxsize=1024)  # it is called again for each row
def fields_of(heading: str) -> frozenset[str]:
    """Return the fields for which one heading may stand. The set is empty if the heading is unknown."""
    return frozenset(fields_in(without_synonyms([heading])))
