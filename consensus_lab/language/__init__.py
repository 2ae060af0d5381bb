"""Translates what the screen, the runs and the grader say, and makes the text that users type safe to read and show.

The code has its sentences in English, and each other language has a folder of catalogs, such as `zh`. Begin with `tr`
in `sentences.py`. README.md in this folder explains how to translate. Here, a catalog of one sentence stands in for
such a folder:

    >>> from consensus_lab.language.sentences import same_language_afterwards, speak, tr
    >>> with same_language_afterwards():
    ...     speak({"{node} crashes.": "{node} tombe en panne."}, "fr")
    ...     print(tr("{node} crashes.", node="p1"))
    p1 tombe en panne.
"""
