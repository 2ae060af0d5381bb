"""`make book`: the chapters of a built site as one PDF for each language.

Begin with `manuscript`, which joins the chapters, and then read `printing`.
"""
