"""Runs commands of Tallystick's programs, and reads their answers, warnings and errors."""

from __future__ import annotations

import json
import re
import subprocess
import sys
import warnings
from typing import Any

from .errors import TallyError, TallyWarning, refusal_from
from .programs import SHIELDED, environment, watched

# For commands that the user has not called, such as those for a picture. Their warnings wait for the next command.
BACKGROUND = "--background"


def run(words: list[str], text: str = "", accepted: tuple[int, ...] = (0,)) -> Any:
    """Runs a command line. `text` is its standard input. Raises `Refused` if the program ends with another exit code than those accepted."""
    done = execute(words, text)
    if done.returncode not in accepted or not done.stdout:
        message, hint = read_error(done.stderr)
        raise refusal_from(message or f"`{' '.join(words)}` failed without a message", hint, done.returncode, json_error(done.stderr))
    return json.loads(done.stdout)


def output(words: list[str], text: str = "") -> str:
    """What a command prints that is not JSON as a whole. Raises `TallyError` if it fails."""
    done = execute(words, text)
    if done.returncode != 0:
        raise TallyError(*read_error(done.stderr))
    return done.stdout


def execute(words: list[str], text: str) -> subprocess.CompletedProcess[str]:
    with watched():
        done = subprocess.run(words, input=text, capture_output=True, text=True, encoding="utf-8", env=environment(), **SHIELDED)
    if BACKGROUND not in words:
        # The wallet says only once what became of a payment, also if that is good news.
        for warning in re.findall(r"^(?:warning|note(?=.*(?:payment [0-9a-f]{64}|sent again))): (.+)", done.stderr, re.MULTILINE):
            warnings.warn(warning, TallyWarning, callers_level())
    return done


def callers_level() -> int:
    """For `warnings.warn` in the calling function: how far away the line is from which the user has called this package."""
    level, frame = 1, sys._getframe(1)
    while frame.f_back and frame.f_globals.get("__package__") == __package__:
        level, frame = level + 1, frame.f_back
    return level


def json_error(text: str) -> dict[str, Any]:
    """The error in the last line of a program's standard error. Empty without `--json`, or if the program was killed."""
    try:
        return dict(json.loads(text.rstrip("\n").rpartition("\n")[2])["error"])
    except (ValueError, KeyError, TypeError):
        return {}


def read_error(text: str) -> tuple[str, str | None]:
    """The message and the hint in what a program wrote to its standard error."""
    if json_error(text):
        text = text.rstrip("\n").rpartition("\n")[0]
    # Notes may come before the error. Behind an empty line is general advice about the command line.
    error = ("\n" + text).rpartition("\nerror: ")[2].strip().partition("\n\n")[0]
    message, _, hint = error.partition("\nhint: ")
    return message, hint or None
