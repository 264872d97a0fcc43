"""The file formats of corpora: Parquet, CSV, JSON Lines, text and token arrays."""
