"""Answers that students give, most of them wrong, and what the lessons reply. Each is tried at its place in the notebook.

A file has the lines that a student writes in place of the dots, and below them a part of the reply.
"""

import importlib
import random
import re
from functools import partial
from pathlib import Path

import pytest
from notebooks import LESSONS, ask, open_kernel, read_questions

from tallystick import lessons
from tallystick.lessons import keys

ANSWERS = Path(__file__).with_name("answers")
SEED = 1


@pytest.fixture(autouse=True, scope="module")
def fixed_keys() -> None:
    """Lesson 1 draws small keys. With one draw in fifty, two different mistakes give the same number, and get the same reply."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(random, "Random", partial(random.Random, SEED))
        importlib.reload(keys)


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda path: path.stem)
def test_answers_get_their_replies(lesson: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MPLBACKEND", "agg")
    _, *answers = re.split(r"^Question \d+\n", (ANSWERS / f"{lesson.stem}.txt").read_text(), flags=re.MULTILINE)
    # Some replies follow from simulated races, which chance could move to another reply.
    random.seed(SEED)
    surprises = []
    with open_kernel() as names:
        for question, listed in zip(read_questions(lesson), answers, strict=True):
            for cell in question.before:
                exec(cell, names)
            for answer, mark, reply in re.findall(r"((?:[^✗✓].*\n)+)([✗✓]) (.+)\n", listed):
                with monkeypatch.context() as patch:
                    if "does not end" in reply:
                        patch.setattr(lessons, "PATIENCE", 0.2)
                    verdict = ask(question.cell, answer, names)
                if not repr(verdict).startswith(mark) or reply not in verdict.text:
                    surprises.append(f"{answer}{verdict}")
            exec(question.solution, names)
    assert not surprises, "\n".join(surprises)
