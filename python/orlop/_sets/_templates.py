"""The argument `objects` of freeze() and load(): how a row names an object."""

from __future__ import annotations

import re
import string
from collections import Counter
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from functools import partial
from operator import itemgetter
from typing import Literal

from .._tables._aliases import Aliased
from .._tables._identity import data_of
from ..errors import Invalid
from ._pins import TextName, object_of, with_object
from ._sample_list import SampleList

Namer = Callable[..., object]  # from a row to a name
Form = str | Namer | Sequence[str | Namer]  # a column, a template, a function, or two or three of them
ObjectsArgument = str | list[str] | Mapping[str, Form] | Literal[False] | None

_FORMS = (
    'a column, a template such as "wavs/{id}.wav", a pair of them for a shard and a member, '
    "three of them for a file, an offset and a length, or a function of the row"
)
_WORD = re.compile(r"[^\W_]+")
_DOTS = re.compile(r"(?<![^/])\./")


def forms_of(objects: ObjectsArgument, frozen: SampleList | None) -> Mapping[str, Form]:
    """The form for each key of a row. The default is what `frozen` was frozen with."""
    if objects is None and frozen is not None and frozen._pins is not None:
        if (stored := frozen._pins.header["objects"]) is None:
            raise Invalid(
                f"{frozen.uri} was frozen with a function in `objects`, which cannot be stored: "
                "pass `objects` again, or objects=False (--no-objects) for only the table"
            )
        return stored
    if objects is None or objects is False:
        return {}
    if isinstance(objects, str):
        objects = [objects]
    if isinstance(objects, list) and all(isinstance(key, str) and "{" not in key for key in objects):
        objects = {key: key for key in objects}
    if not (isinstance(objects, Mapping) and objects):
        raise Invalid(f'objects must be a column, a list of columns, or a dict such as {{"image": X}}, where X is {_FORMS}')
    return _in_earlier_order(objects, frozen)


def _in_earlier_order(forms: Mapping[str, Form], frozen: SampleList | None) -> Mapping[str, Form]:
    """The first entry decides a split, so the key that `frozen` has first stays first."""
    stored = frozen._pins.header["objects"] if frozen is not None and frozen._pins is not None else None
    first = next(iter(stored or ()), "")
    return {first: forms[first], **forms} if first in forms else forms


def parts_of(form: Form) -> Sequence[Form]:
    return form if isinstance(form, (tuple, list)) else [form]


def split_uri(name: str) -> tuple[str, str]:
    """The bucket's URI, which is empty for a relative name, and the object's name."""
    scheme, is_uri, path = name.partition("://")
    if not is_uri:
        return "", name
    *home, rest = path.split("/", 2 if path.startswith(("@", "#")) else 1)
    return f"{scheme}://{'/'.join(home)}", rest


def located(name: TextName) -> tuple[str, TextName]:
    """Like split_uri(), for an object, a member or a range."""
    uri, rest = split_uri(object_of(name))
    return uri, with_object(name, rest)


def without_dots(name: str) -> str:
    """No object has a folder named ".", so "images/./a.jpg" means "images/a.jpg"."""
    return _DOTS.sub("", name) if "./" in name else name


def _path(field: str, stored: Container[str]) -> list[str]:
    """The column, and the keys within it. "a.b" and "a[b]" are a field of `a`, unless a column has that whole name."""
    path = re.split(r"[.\[]", field.replace("]", ""))
    return path if field not in stored and path[0] in stored else [field]


def _value(path: list[str], value: object) -> object:
    for key in path:
        if isinstance(value, list) and key.isdecimal():
            value = value[int(key)]
        elif isinstance(value, dict):
            value = value[key]
        elif value is not None:
            raise Invalid(f"a row of the manifest has {value!r:.80}, which has no field {key!r}")
    return value


def _filled(template: str, fields: list[str], row: dict[str, object]) -> str | None:
    return None if any(row[field] in (None, "") for field in fields) else template.format_map(row)


def _filled_by_position(template: str, paths: list[list[str]], row: dict[str, object]) -> str | None:
    values = [_value(path, row) for path in paths]
    return None if None in values or "" in values else template.format(*values)


def _paired(shard: Namer, member: Namer, row: dict[str, object]) -> tuple[object, object]:
    return shard(row), member(row)


def _ranged(file: Namer, offset: Namer, length: Namer, row: dict[str, object]) -> tuple[object, object, object]:
    return file(row), offset(row), length(row)


def namer_of(form: Form, stored: Container[str], columns: list[str]) -> Namer:
    """`stored` has the table's columns. Those that the form uses are appended to `columns`."""
    if callable(form):
        return form
    if isinstance(form, (tuple, list)) and len(form) == 2:
        return partial(_paired, namer_of(form[0], stored, columns), namer_of(form[1], stored, columns))
    if isinstance(form, (tuple, list)) and len(form) == 3:
        file, offset, length = (namer_of(part, stored, columns) for part in form)
        return partial(_ranged, file, offset, length)
    if not isinstance(form, str):
        raise Invalid(f"`objects` has {form!r:.80}; expected {_FORMS}")
    try:
        pieces = list(string.Formatter().parse(form))
    except ValueError as e:
        raise Invalid(f"`objects` has the template {form!r:.80}, whose braces do not match: {e}") from None
    fields = [field for _, field, _, _ in pieces if field is not None]
    paths = [_path(field, stored) for field in fields or [form]]
    columns += [path[0] for path in paths]
    if not fields:
        return itemgetter(form) if len(paths[0]) == 1 else partial(_value, paths[0])
    if not any(re.search(r"[.\[]|^\d+$", field) for field in fields):
        return partial(_filled, form, fields)
    template = ""  # without the names, which format() would take for attributes and positions
    for text, field, spec, conversion in pieces:
        template += text.replace("{", "{{").replace("}", "}}")
        if field is not None:
            template += f"{{!{conversion}:{spec}}}" if conversion else f"{{:{spec}}}"
    return partial(_filled_by_position, template, paths)


class Watched(dict[str, object]):
    """A row that records which of its values a template or function reads. Splits of method 4 refer to its results."""

    def __init__(self, row: dict[str, object]) -> None:
        super().__init__(row)
        if isinstance(row, Aliased):
            self.update({name: row[name] for name in row.aliases})
        self._read: dict[str, object] = {}

    def __getitem__(self, key: str) -> object:
        value = super().__getitem__(key)
        return self._read.setdefault(key, Watched(value) if type(value) is dict else value)

    def get(self, key: str, default: object = None) -> object:
        return self[key] if key in self else default

    def _values(self) -> Iterator[object]:
        for _, value in sorted(self._read.items()):
            if isinstance(value, Watched):
                yield from value._values()
            elif value is not None:
                yield value

    def identity(self, name: object, is_function: bool) -> bytes:
        """The values that were read, or else the name without its folder.

        A function may use only a part of a value, such as the "a.jpg" of "a.jpg#3". Rows of one object must stay together, so
        its values count only if they appear whole in the name."""
        values = [without_dots(split_uri(each)[1]) if isinstance(each, str) else each for each in _flat(list(self._values()))]
        if not values or (is_function and not _words(values) <= _words(_flat(name))):
            values = [str(each).rpartition("/")[2] for each in _flat(name)]
        return b"\0".join(map(data_of, values))


def _flat(value: object) -> list[object]:
    return [leaf for each in value for leaf in _flat(each)] if isinstance(value, (list, tuple)) else [value]


def _words(values: list[object]) -> Counter[str]:
    return Counter(word.lstrip("0") for value in values for word in _WORD.findall(str(value)))
