"""What identifies a program's function in another process."""

from __future__ import annotations

import inspect
import re
import sysconfig
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import partial
from types import CodeType, FunctionType, MemberDescriptorType, MethodType
from typing import Any

_PLAIN = (bool, int, float, str, bytes, type(None))
_LIBRARIES = re.compile(rf"<frozen |{re.escape(sysconfig.get_path('stdlib'))}/|.*/(site|dist)-packages/")
_DEEPEST_ATTRIBUTE = 6


def code_of(value: Any) -> Any:
    if isinstance(value, CodeType):
        return value.co_code.hex(), value.co_names, [code_of(constant) for constant in value.co_consts]
    return sorted(map(repr, value)) if isinstance(value, frozenset) else repr(value)


def _names(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names(constant)


def _words(code: CodeType) -> Iterator[str]:
    """What the code can use as an attribute or a key."""
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _words(constant)
        elif isinstance(constant, str):
            yield constant


def _attribute(value: Any, name: str) -> Any:
    """None if there is none. No property is called, because it could load a model."""
    with suppress(Exception):
        if isinstance(value, Mapping) and name in value:
            return value[name]
        found = inspect.getattr_static(value, name)
        if isinstance(found, MemberDescriptorType):
            return found.__get__(value)
        if isinstance(found, (staticmethod, classmethod)):
            return found.__func__
        return found.fget if isinstance(found, property) else found
    return None


def _variables(function: FunctionType) -> list[Any]:
    values = [function.__defaults__, function.__kwdefaults__]
    for cell in function.__closure__ or ():
        with suppress(ValueError):  # not assigned yet
            values.append(cell.cell_contents)
    return values + [function.__globals__.get(name) for name in _names(function.__code__)]


def settings_of(function: Any) -> Any:
    """Its code, and the plain values and the program's functions that it refers to, such as a threshold.

    Other objects, such as parsed arguments or a library's tokenizer, count with their type and with the attributes that
    this code names."""
    seen: dict[int, Any] = {}
    words = {"__wrapped__"}
    objects: list[tuple[Any, set[str]]] = []  # each with the words that were looked up

    def describe(value: Any, is_called: bool = False) -> Any:
        if isinstance(value, _PLAIN):
            return repr(value)
        if id(value) in seen:
            return None
        seen[id(value)] = value  # which keeps its ID from being used again
        if isinstance(value, (set, frozenset)):
            return sorted(repr(each) for each in value if isinstance(each, _PLAIN))
        if isinstance(value, dict):  # A vocabulary can have another order in each process.
            plain = sorted((repr(key), key) for key in value if isinstance(key, _PLAIN))
            return [(text, describe(value[key])) for text, key in plain]
        if isinstance(value, (list, tuple)):
            return list(map(describe, value))
        if isinstance(value, re.Pattern):
            return repr(value.pattern), value.flags
        if isinstance(value, partial):
            return describe(value.func, is_called), describe(value.args), describe(value.keywords)
        if isinstance(value, MethodType):
            return describe(value.__func__, is_called), describe(value.__self__, is_called)
        if isinstance(value, FunctionType) and (is_called or value.__module__ in modules):
            modules.add(value.__module__)
            return describe_code(value)
        if isinstance(value, FunctionType) and not _LIBRARIES.match(value.__code__.co_filename):
            return describe_code(value)
        objects.append((value, set()))
        if is_called or type(value).__module__ in modules:
            call = vars(type(value)).get("__call__")
            return type(value).__name__, describe(call, is_called), describe(getattr(value, "__dict__", None))
        return type(value).__name__

    def describe_code(value: FunctionType) -> Any:
        words.update(_words(value.__code__))
        return code_of(value.__code__), describe(_variables(value))

    modules = {"__main__"}
    settings = [describe(function, True)]
    for _ in range(_DEEPEST_ATTRIBUTE):  # An attribute can be a further object, or a method with further words.
        for number, (value, done) in enumerate(list(objects)):
            for word in sorted(words - done):
                done.add(word)
                if (found := _attribute(value, word)) is not None:
                    settings.append((number, word, describe(found)))
    return settings
