"""Loads the script, and converts values for core.c. Every instance imports this, so it imports only built-in modules."""

import _json
import gc
import sys

_VALUE, _ALL_FIELDS = 2, 15
_VARARGS = 0x04
_SUSPENDS = 0x20 | 0x80 | 0x200  # the flags of generators, coroutines and asynchronous generators
_LOAD_FAST, _STORE_FAST, _LOAD_DEREF, _STORE_DEREF, _PRECALL = 124, 125, 137, 138, 166  # opcodes of CPython 3.11
_EXTENDED_ARG, _LOAD_METHOD, _BINARY_OP, _INPLACE_OR = 144, 160, 122, 20  # the last is an argument of _BINARY_OP
_PASSING_METHODS = {"keep", "route"}
_MAX_MESSAGE, _MAX_LIBRARY_FRAMES, _MAX_OWN_FRAMES = 400, 3, 8  # the broker keeps 1024 bytes

_script = type(sys)("__transform__")


def load(path: str) -> tuple[object, int, int, bytes | None, object, object]:
    """Runs the script. Returns transform, its number of arguments, its parts, its declaration and names, and tombstone."""
    _script.__file__ = path
    sys.modules[_script.__name__] = _script
    with open(path, "rb") as source:
        code = compile(source.read(), path, "exec", dont_inherit=True)
    exec(code, vars(_script))
    transform = getattr(_script, "transform", None)
    if not callable(transform):
        raise TypeError('the script has no "def transform(record, out)"')
    _count_arguments(getattr(_script, "init", None), "init(config)", 1, 1)
    fields, paths = getattr(transform, "wasmill_fields", _ALL_FIELDS), getattr(transform, "wasmill_paths", None)
    _check_parameters(code, transform, paths is not None)
    if paths is None:
        return transform, _count_arguments(transform, "transform(record, out)", 2, 2), fields, None, None, None
    tombstone = getattr(_script, "tombstone", None)
    _count_arguments(tombstone, "tombstone(record, out)", 2, 2)
    arguments = _count_arguments(transform, "transform(value, out, record)", 2, 3)
    return transform, arguments, fields | _VALUE, to_json({"paths": paths}), declared_names(paths), tombstone


def declared_names(paths: tuple[str, ...]) -> dict:
    """Returns the tree of the paths, whose syntax the broker checks.

    Each dict has its own path under None, and for each declared member another such dict, or None at the end of a path.
    """
    root = {None: ""}
    for path in paths:
        names, key, at = root, "", 0
        while names and at < len(path) and not path.startswith(": ", at):
            if path[at] == ".":
                names, key = names.setdefault(key, {None: path[:at]}), ""
            else:
                at += path[at] == "\\"
                key += path[at : at + 1]
            at += 1
        if names:
            names[key] = None
    return root


def _count_arguments(function: object, signature: str, least: int, most: int) -> int:
    """Returns how many arguments to pass. It refuses a function that would fail or do nothing on every call."""
    if type(function) is not type(load):
        return most
    code = function.__code__
    count = most if code.co_flags & _VARARGS else min(code.co_argcount, most)
    if count < max(least, code.co_argcount - len(function.__defaults__ or ())) or code.co_flags & _SUSPENDS:
        raise TypeError(
            f'write "def {signature}", without async and yield, at {_place(code.co_filename, code.co_firstlineno)}'
        )
    return count


def _check_parameters(script: object, transform: object, declares: bool) -> None:
    """Refuses a function that assigns to the parameter with the record, after which out.keep() would store the original.

    With declared fields it checks all functions, because transform can delegate to them.
    """
    own = getattr(transform, "__code__", None)
    for code in ([own] if own else []) + (_with_inner(script) if declares else []):
        names = [name for name in code.co_varnames[: code.co_argcount] if name != "self"]
        is_each = declares and code is own
        may_pass = is_each or any(_PASSING_METHODS.intersection(inner.co_names) for inner in _with_inner(code))
        if len(names) >= 2 and may_pass and all(_find_uses(code, names[0], names[1], is_each)):
            raise TypeError(
                f'the function at {_place(code.co_filename, code.co_firstlineno)} assigns to its parameter "{names[0]}", '
                "which does not change the record; use another variable, and out.keep_value(changed) to store a changed copy"
            )


def _inner(code: object) -> list:
    return [constant for constant in code.co_consts if type(constant) is type(code)]


def _with_inner(code: object) -> list:
    return [code] + [nested for inner in _inner(code) for nested in _with_inner(inner)]


def _instructions(code: object) -> list[tuple[int, int | str]]:
    """Returns each operation with its argument, or the name that it stands for. A cell counts as a local variable."""
    found, high = [], 0
    for op, low in zip(code.co_code[::2], code.co_code[1::2], strict=True):
        argument, high = high << 8 | low, high << 8 | low if op == _EXTENDED_ARG else 0
        if op in (_LOAD_FAST, _LOAD_DEREF):
            found.append((_LOAD_FAST, code._varname_from_oparg(argument)))
        elif op in (_STORE_FAST, _STORE_DEREF):
            found.append((_STORE_FAST, code._varname_from_oparg(argument)))
        elif op not in (0, _EXTENDED_ARG):  # 0 is a cache entry
            found.append((op, code.co_names[argument] if op == _LOAD_METHOD else argument))
    return found


def _find_uses(code: object, first: str | None, second: str | None, is_each: bool) -> tuple[bool, bool]:
    """Reports whether code or its closures assign to first, and whether they can pass on the original record through second.

    A method that gets first does not, as in out.keep_value(order) or out.route(topic). With is_each, second is out.
    """
    stores = passes = False
    instructions = _instructions(code)
    for at, instruction in enumerate(instructions):
        if instruction == (_STORE_FAST, first):
            stores |= instructions[at - 1] != (_BINARY_OP, _INPLACE_OR)  # |= changes a dict in place
        elif instruction == (_LOAD_FAST, second):
            op, method = instructions[at + 1]
            if op != _LOAD_METHOD:
                passes |= is_each
            elif instructions[at + 2 : at + 4] != [(_LOAD_FAST, first), (_PRECALL, 1)]:
                passes |= method != "reject" if is_each else method in _PASSING_METHODS
    for inner in _inner(code):
        inner_first, inner_second = (name if name in inner.co_freevars else None for name in (first, second))
        if inner_first or inner_second:
            inner_stores, inner_passes = _find_uses(inner, inner_first, inner_second, is_each)
            stores, passes = stores or inner_stores, passes or inner_passes
    return stores, passes


def configure(config: str) -> None:
    if hasattr(_script, "init"):
        _script.init(from_json(config))
    gc.freeze()  # collections need not visit the modules again


def _place(path: str, line: int) -> str:
    return f"{path.removeprefix('/.python').removeprefix('/.packages').lstrip('/')}:{line}"


def describe(error: BaseException, traceback: object) -> bytes:
    """Returns an error and its frames on one line, innermost first. The frames of libraries never displace the user's."""
    message = str(error)
    if isinstance(error, SyntaxError) and error.filename and error.lineno:
        message = f"{error.msg} at {_place(error.filename, error.lineno)}"
    frames = []
    while traceback is not None:
        frames.append((traceback.tb_frame.f_code, traceback.tb_lineno))
        traceback = traceback.tb_next
    own, library = {}, {}
    for code, line in reversed(frames):
        frame = f" at {code.co_name} ({_place(code.co_filename, line)})"
        if not code.co_filename.startswith(("/.", "<")):
            own[frame] = None
        elif not own and not code.co_filename.startswith(("<frozen importlib", "/.python/wasmill", "/.python/_wasmill")):
            library[frame] = None
    text = type(error).__name__ + (": " if message else "") + " ".join(message[:_MAX_MESSAGE].splitlines())
    text += "".join([*library][:_MAX_LIBRARY_FRAMES] + [*own][:_MAX_OWN_FRAMES])
    return text.replace("\0", " ").encode("utf-8", "backslashreplace")


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not valid JSON")


class _Decoder:
    strict = True
    object_hook = object_pairs_hook = None
    parse_float, parse_int, parse_constant = float, int, _refuse_constant


_scan = _json.make_scanner(_Decoder)


def from_json(text: str) -> object:
    """Equals json.loads, whose import would double the time to start. Only white space and errors need it."""
    try:
        value, end = _scan(text, 0)
        if end == len(text):
            return value
    except Exception:
        pass
    import json

    return json.loads(text, parse_constant=_refuse_constant)


class _Number(str):
    """The digits of a Decimal, which are written without quotes."""


def _as_number(value: object) -> _Number:
    decimal = sys.modules.get("decimal")
    if decimal is None or not isinstance(value, decimal.Decimal):
        raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")
    if not value.is_finite():
        raise ValueError(f"{value} is not valid JSON")
    return _Number(value)


def _refuse(value: object) -> None:
    raise TypeError


def _quote(text: str) -> str:
    return text if type(text) is _Number else _json.encode_basestring(text)


_encode = _json.make_encoder(None, _refuse, _json.encode_basestring, None, ":", ",", False, False, False)
_encode_decimals = _json.make_encoder(None, _as_number, _quote, None, ":", ",", False, False, False)


def to_json(value: object) -> bytes:
    try:
        parts = _encode(value, 0)
    except TypeError:
        parts = _encode_decimals(value, 0)
    return "".join(parts).encode("utf-8", "backslashreplace")  # a lone surrogate becomes its JSON escape


def to_headers(headers: object) -> tuple[tuple[object, object], ...]:
    if hasattr(headers, "items"):
        headers = headers.items()
    if hasattr(headers, "__iter__") and not isinstance(headers, (str, bytes)):
        pairs = list(headers)
        if all(isinstance(pair, (tuple, list)) and len(pair) == 2 for pair in pairs):
            return tuple(map(tuple, pairs))
    raise TypeError("headers must be a dict or a list of (name, value)")


def to_timestamp(at: object) -> int:
    if isinstance(at, (int, float)) and not isinstance(at, bool):
        return int(at)
    import datetime

    if not isinstance(at, datetime.datetime):
        raise TypeError(f"a timestamp must be Unix milliseconds or a datetime, not {type(at).__name__}")
    epoch = datetime.datetime(1970, 1, 1, tzinfo=None if at.utcoffset() is None else datetime.UTC)
    return (at - epoch) // datetime.timedelta(milliseconds=1)
