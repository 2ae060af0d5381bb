"""Exercise files as people leave them. The terminal's editor and the site's are both tested on these."""

from typing import NamedTuple

NAME = "CountingCoordinator"
TOP = f'import math\n\n\nclass {NAME}:\n    """Exercise 1."""\n\n'
NEXT = '\n\nclass Next:\n    """Exercise 2: isn\'t it\n    next?\n    """\n\n    def rule(self):\n        return 2\n'
NEXT_METHOD = "def rule(self):\n    return 2\n"
QUOTES = '"""'


class Sample(NamedTuple):
    before: str
    source: str  # the methods of the class NAME, as the file has them
    after: str
    shown: str  # the same in the editor

    @property
    def text(self):
        return self.before + self.source + self.after


def sample(*lines, before=TOP, after=NEXT, indent="    ", above=()):
    """In `lines`, which follow the method's first line, > stands for the indentation that the editor doesn't show."""
    marked = "".join(f"{line}\n" for line in (*above, ">def rule(self):", *lines))
    return Sample(before.replace("    ", indent), marked.replace(">", indent), after, marked.replace(">", ""))


VALID = {
    "plain": sample(">    return 1"),
    "tabs": sample(">\tif self:", ">\t\treturn 1", indent="\t"),
    "two spaces": sample(">  if self:", ">    return 1", indent="  "),
    "comment at the margin": sample(">    a = 1", "#         print(a)", ">    return a"),
    "last line commented out": sample(">    a = 1", "#         return a"),
    "quotes in a comment": sample(f">    a = 1  # {QUOTES} (", ">    return a"),
    "string at the margin": sample(f">    a = {QUOTES}", "one", "      two", "", "# three", QUOTES, ">    return a"),
    "f-string at the margin": sample(">    return f'''", "one {self}", "'''"),
    "class in a string": sample(">    a = '''", "class Next:", "    pass", "'''", ">    return a"),
    "docstring": sample(f">    {QUOTES}One,", f">    two.{QUOTES}", ">    return 1"),
    "bracket at the margin": sample(">    a = [", "math.pi,", "]", ">    return a"),
    "backslash": sample(">    return 1 + \\", "math.pi"),
    "helper": sample(">    return 1", "", "# mine", ">def helper(self):", ">    return 3"),
    "cell marks below": sample(">    return 1", after="\n#%%\n#### next ####\n#练习\n" + NEXT),
    "constant below": sample(">    return 1", after="\n上限 = [\n    3,\n]\n" + NEXT),
    "decorator below": sample(">    return 1", after="\n@staticmethod\ndef helper():\n    pass\n" + NEXT),
    "old version in a string": sample(">    return 1", after=f"\n'''\nclass {NAME}:\n    pass\n'''\n" + NEXT),
    "defined twice": sample(">    return 1", before=f"class {NAME}:\n    pass\n\n\n" + TOP),
    "odd comment at the top": sample(">    return 1", before=f"class {NAME}:\n", above=["  # mine"]),
    "long header": sample(">    return 1", before=f"class {NAME}(\n    object,  # note: mine\n):\n"),
}
HALF_WRITTEN = {
    "open comparison": sample(">    if self.votes =="),
    "open block": sample(">    if self.votes:"),
    "open bracket": sample(">    print(self,"),
    "open bracket, constant below": sample(">    print(self,", after="\nLIMIT = 3\n" + NEXT),
    "extra bracket": sample(">    print(self))", ">    return 1"),
    "open quote": sample(">    print('a", ">    return 1"),
    "open docstring": sample(f">    {QUOTES}Counts", ">    return 1"),
    "open string": sample(">    a = '''", ">    return 1"),
    "open string above another": sample(">    a = '''", after="\ndef text():\n    return '''\nb\n'''\n" + NEXT),
    "wrong dedent": sample(">    a = 1", ">  return a"),
    "code at the margin": sample(">    a = 1", "print(a)", ">    return a"),
    "error after a string": sample(">    a = '''", "class Next:", "    pass", "'''", ">    return a +"),
    "code outside the method": sample(">    pass", ">self.votes = 1"),
}
SAMPLES = VALID | HALF_WRITTEN
