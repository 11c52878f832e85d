"""Runs a lesson in this process, and answers its questions as a student does."""

import ast
import json
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import Any

from tallystick import Network
from tallystick.lessons import Verdict
from tallystick.lessons.__main__ import NOTEBOOKS

LESSONS = sorted(NOTEBOOKS.glob("[!.]*.ipynb"))
SOLUTION = re.compile(r"<details>\n<summary>Solution</summary>\n\n```python\n(.*?)\n```\n", re.DOTALL)


@dataclass(frozen=True)
class Question:
    cell: str
    solution: str
    before: list[str]
    """The cells with code since the last question."""


def read_questions(lesson: Path) -> Iterator[Question]:
    cells = [(cell["cell_type"], "".join(cell["source"])) for cell in json.loads(lesson.read_text(encoding="utf-8"))["cells"]]
    before: list[str] = []
    # The first cell with code installs the package.
    for (kind, source), (_, following) in pairwise(cells[2:]):
        if solution := SOLUTION.match(following):
            yield Question(source, solution[1], before)
            before = []
        elif kind == "code":
            before.append(source.replace("%pip", "pass #"))


@contextmanager
def open_kernel() -> Iterator[dict[str, Any]]:
    """The global names of a notebook. Its networks end with the block."""
    names: dict[str, Any] = {"__name__": "__main__"}
    try:
        yield names
    finally:
        for network in names.values():
            if isinstance(network, Network):
                network.close()


def ask(cell: str, answer: str, names: dict[str, Any]) -> Verdict:
    """Runs the cell of a question with this answer. The last line of the cell is the question."""
    question, lines = ast.parse(cell).body, ast.parse(answer).body
    call = question.pop()
    assert isinstance(call, ast.Expr) and isinstance(call.value, ast.Call)
    if isinstance(lines[-1], ast.Expr):
        next(keyword for keyword in call.value.keywords if keyword.arg == "answer").value = lines.pop().value  # type: ignore[attr-defined]
    exec(compile(ast.Module([*question, *lines], []), "answer", "exec"), names)
    verdict = eval(compile(ast.Expression(call.value), "question", "eval"), names)
    assert isinstance(verdict, Verdict)
    return verdict
