"""What can go wrong, as the exceptions that Python's people expect."""


class Error(OSError):
    """A call failed. `status` is the HTTP status of the response, or 0 if there was none."""

    status: int = 0


class NotFound(Error, FileNotFoundError):
    """No such bucket or object."""


class Exists(Error, FileExistsError):
    """The bucket or object already exists, or a conflicting operation is running."""


class Denied(Error, PermissionError):
    """Credentials are missing or not sufficient."""


class Unreachable(Error, ConnectionError):
    """The server cannot be reached, or the connection was lost."""


class TimedOut(Error, TimeoutError):
    """The server did not respond in time."""


class Busy(Error, BlockingIOError):
    """The server is starting, overloaded, or rate-limited: try again later."""


class Damaged(Error):
    """The received data does not match its checksum."""


class Changed(Error):
    """The object was replaced or deleted after it was opened, or after its data set was frozen."""


class Invalid(Error, ValueError):
    """An argument is wrong."""


# The codes of `enum orlop_code` in orlop.h.
_BY_CODE: dict[int, type[OSError]] = {
    1: Error,
    2: Invalid,
    3: NotFound,
    4: Exists,
    5: Denied,
    6: Damaged,
    7: Invalid,
    8: Busy,
    9: Error,
    10: Error,
    11: Unreachable,
    12: TimedOut,
    13: Error,
}
