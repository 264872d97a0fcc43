"""Passes over tables for freeze() and the commands: pinned objects, and changes since an earlier data set."""
