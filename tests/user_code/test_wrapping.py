"""A watcher sees each call of a rule, and the class can be put back as it was."""

from inspect import unwrap

from consensus_lab.user_code.wrapping import wrap_rules


class Library:
    def inherited(self, number: int) -> int:
        return number


class Mine(Library):
    def plain(self, number: int) -> int:
        return number

    @staticmethod
    def static(number: int) -> int:
        return number

    @classmethod
    def of_class(cls, number: int) -> int:
        return number

    @property
    def size(self) -> int:
        return 1


def test_every_kind_of_method_is_watched_until_the_block_ends():
    def doubled(rule, arguments, keywords):
        return 2 * rule(*arguments, **keywords)

    methods = ["inherited", "plain", "static", "of_class"]
    before = dict(vars(Mine))
    with wrap_rules(Mine, dict.fromkeys([*methods, "size", "missing"], doubled)):
        assert [getattr(Mine(), name)(number=3) for name in methods] == [6, 6, 6, 6]
        assert (Mine().size, Library().inherited(3)) == (1, 3)
        assert unwrap(Mine.plain) is before["plain"]
    assert vars(Mine) == before
