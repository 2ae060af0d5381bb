"""Recipes and parts with a deliberate mistake, on which the failing stories run. There is one module for each topic."""
