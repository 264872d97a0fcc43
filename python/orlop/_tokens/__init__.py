"""Tokenizing and packing a corpus."""
