"""Scenarios, or stories: scripted runs with narration, the language they are written in, and how they are performed.

Begin with `scenario.py`. `script` reads the text of a story, `script_runner` takes its steps, and the package
`plugins` finds the protocol that it names. In this story, the server's answer is lost:

    >>> from consensus_lab.scenarios.scenario import from_text
    >>> text = '''
    ... title: The answer is lost
    ... protocol: ping
    ...
    ... submit caller Book
    ... deliver caller -> server Request
    ... sync server
    ... drop server -> caller Done
    ... fire caller AnswerOverdue
    ... '''
    >>> performance = from_text(text, "example").perform()
    >>> list(performance.end.decisions)
    [Decision(node='caller', value=Unknown(seat='A1'))]
"""
