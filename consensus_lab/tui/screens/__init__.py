"""The dialogs and other screens that open over the board or the step view.

Begin with `dialog`, which has their base classes. The views' own screens are in `tui.board` and `tui.step_view`.
"""
