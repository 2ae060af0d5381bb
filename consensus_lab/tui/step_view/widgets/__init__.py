"""The panes of the stepping screen. Each shows a part of the view model, and knows no other pane."""
