"""Helpers of `Bucket` and of the file system: large objects, logins and folder markers."""
