"""The step view shows a run one step at a time, as a space-time diagram with panes beside it.

Begin with `view_model`, which holds the session and the viewer's settings, and needs no terminal. `screen` arranges the
`widgets` that show it. After a story's first step, the model offers the next one:

    >>> from consensus_lab.tui.opening import open_session
    >>> from consensus_lab.tui.step_view.view_model import ViewModel
    >>> model = ViewModel(open_session("ping/answered"))
    >>> model.forward()
    True
    >>> print(model.chosen.choice)
    deliver caller -> server Request(A1)
"""
