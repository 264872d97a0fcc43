"""Frozen data sets as they are stored, and the reading of their objects."""
