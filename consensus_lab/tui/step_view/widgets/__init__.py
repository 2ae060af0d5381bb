"""The panes of the step view. Each shows a part of the view model, and knows no other pane.

Begin with `pane`, which has their base class.
"""
