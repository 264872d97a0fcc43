"""Corpora: blocks of samples, their order, their splits, and each reader's part."""
