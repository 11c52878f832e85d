"""Opens the lessons in JupyterLab: `python -m tallystick.lessons [FOLDER]`."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from argparse import ArgumentParser
from importlib.util import find_spec
from pathlib import Path

NOTEBOOKS = Path(__file__).with_name("notebooks")

# Not hidden files: on some drives, macOS keeps the attributes of a file in `._NAME`.
NOTEBOOK_NAMES = "[!.]*.ipynb"


# The solution of a question, or the answer to "Try more".
COLLAPSED = re.compile(r"\s*<details>.*?</details>", re.DOTALL)


def remove_solutions(text: str) -> str:
    """The text of a notebook without its collapsed parts."""
    notebook, cells = json.loads(text), []
    for cell in notebook["cells"]:
        if source := COLLAPSED.sub("", "".join(cell["source"])):
            cells.append({**cell, "source": source.splitlines(keepends=True)})
    return json.dumps({**notebook, "cells": cells}, indent=1, ensure_ascii=False) + "\n"


def copy_lessons(folder: Path, *, with_solutions: bool = True) -> None:
    """Copies the notebooks that are not there yet. Those with a student's answers stay."""
    folder.mkdir(parents=True, exist_ok=True)
    for notebook in sorted(NOTEBOOKS.glob(NOTEBOOK_NAMES)):
        if not (folder / notebook.name).exists():
            text = notebook.read_text(encoding="utf-8")
            (folder / notebook.name).write_text(text if with_solutions else remove_solutions(text), encoding="utf-8")


def write_handout(folder: Path) -> int:
    """Copies the notebooks without solutions, and returns the exit code."""
    for notebook in sorted(folder.glob(NOTEBOOK_NAMES)):
        if b"<summary>Solution</summary>" in notebook.read_bytes():
            print(f"{notebook} has solutions, and may have your answers too\nhint: name a new folder", file=sys.stderr)
            return 1
    copy_lessons(folder, with_solutions=False)
    print(f"The lessons are in {folder}, without solutions")
    return 0


def main() -> int:
    parser = ArgumentParser(prog="python -m tallystick.lessons", description="Copies the lessons to a folder, and opens them in JupyterLab.")
    parser.add_argument("folder", nargs="?", type=Path, default=Path("tallystick-lessons"), help="a new one, or one with your answers (default: %(default)s)")
    parser.add_argument("--without-solutions", action="store_true", help="write notebooks to hand out, and do not open them")
    options = parser.parse_args()
    folder = options.folder
    if options.without_solutions:
        return write_handout(folder)
    copy_lessons(folder)
    print(f"The lessons are in {folder}")
    if find_spec("jupyterlab") is None:
        print("hint: `pip install jupyterlab`, and run this again, or open them in any other program for notebooks")
        return 1
    # In a container, people are often root, and Jupyter refuses that unless it is told so.
    as_root = ["--allow-root"] if hasattr(os, "geteuid") and os.geteuid() == 0 else []
    return subprocess.run([sys.executable, "-m", "jupyterlab", *as_root, str(folder)]).returncode


if __name__ == "__main__":
    sys.exit(main())
