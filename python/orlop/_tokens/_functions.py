"""What identifies a program's function in another process."""

from __future__ import annotations

import hashlib
import inspect
import io
import os
import pickle
import re
import sysconfig
import types
from argparse import Namespace
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cached_property, partial
from types import CodeType, FunctionType, MemberDescriptorType, MethodType
from typing import Any

_PLAIN = (bool, int, float, str, bytes, type(None))
_LIBRARIES = re.compile(rf"<frozen |{re.escape(sysconfig.get_path('stdlib'))}/|.*/(site|dist)-packages/")
_DEEPEST_ATTRIBUTE = 6
# These have no state, or only the attributes that the code names count.
_NOT_SERIALIZED = (
    *(type, types.ModuleType, Namespace, types.SimpleNamespace, type(os.environ), cached_property),
    *(types.GetSetDescriptorType, types.MethodDescriptorType, types.ClassMethodDescriptorType, types.WrapperDescriptorType),
)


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


class _Pickler(pickle.Pickler):
    def persistent_id(self, value: Any) -> str | None:
        """A set of strings has another order in each process."""
        is_plain_set = type(value) in (set, frozenset) and all(isinstance(each, _PLAIN) for each in value)
        return repr(sorted(map(repr, value))) if is_plain_set else None


def state_of(function: Any) -> str | None:
    """A digest of the objects that settings_of() cannot look into, such as a library's tokenizer.

    It is empty if there are none, and None if one of them cannot be serialized."""
    opaque: list[Any] = []
    settings_of(function, opaque)
    try:
        _Pickler(file := io.BytesIO(), protocol=4).dump(opaque)
    except Exception:  # Each library raises its own error.
        return None
    return hashlib.sha256(file.getbuffer()).hexdigest()[:32] if opaque else ""


def _is_opaque(value: Any, own_modules: set[str]) -> bool:
    if isinstance(value, FunctionType):
        return "<locals>" in value.__qualname__  # A library has made this closure for the program.
    return not isinstance(value, _NOT_SERIALIZED) and any(kind.__module__ not in own_modules for kind in type(value).__mro__[:-1])


def settings_of(function: Any, opaque: list[Any] | None = None) -> Any:
    """Its code, and the plain values and the program's functions that it refers to, such as a threshold.

    Other objects, such as parsed arguments or a library's tokenizer, count with their type and with the attributes that
    this code names. Those that may have further state are appended to `opaque`."""
    opaque = [] if opaque is None else opaque
    seen: dict[int, Any] = {}
    words = {"__wrapped__"}
    objects: list[tuple[Any, set[str]]] = []  # each with the words that were looked up

    def describe(value: Any, is_called: bool = False) -> Any:
        if isinstance(value, _PLAIN):
            return repr(value)
        if id(value) in seen:
            return None
        seen[id(value)] = value  # which keeps its ID from being used again
        if isinstance(value, (set, frozenset, dict)) and not all(isinstance(each, _PLAIN) for each in value):
            opaque.append(value)  # such as the merges of a BPE, whose keys are pairs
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
        if _is_opaque(value, modules):
            opaque.append(value)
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
