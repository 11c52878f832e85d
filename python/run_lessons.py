#!/usr/bin/env python3
"""Runs the lessons, as they are and with the solutions, which the questions must accept.

Needs `pip install nbclient ipykernel`, and the package tallystick.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import re
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import nbformat
from nbclient import NotebookClient
from nbclient.exceptions import CellExecutionError, CellTimeoutError
from traitlets.config import Config

PYTHON = Path(__file__).parent
NOTEBOOKS = PYTHON / "src/tallystick/lessons/notebooks"

# What pip installs where the package is missing, as on Colab: a wheel beside the notebook. Never a name that is not ours yet on PyPI, because
# others could take it. Once the package is published there, this is the only place to change, and `--clean` writes it into all notebooks.
PACKAGE = "--no-index --find-links . tallystick"

# The first cell with code of each notebook.
INSTALL = f"""\
try:
    import tallystick
except ImportError:
    %pip install --quiet {PACKAGE}"""

# A question is a cell with code, followed by its solution in a collapsed text.
SOLUTION = re.compile(r"<details>\n<summary>Solution</summary>\n\n```python\n(.*?)\n```\n", re.DOTALL)

# No cell of a lesson takes longer, in seconds.
PATIENCE = 120


class Wrong(Exception):
    """A notebook that needs a correction."""


def clean(notebook: Any) -> bool:
    """Removes all outputs, and writes the first cell anew. Returns whether this changes anything."""
    before = nbformat.writes(notebook)
    code = [cell for cell in notebook.cells if cell.cell_type == "code"]
    for cell in code:
        cell.update(outputs=[], execution_count=None, metadata={})
    code[0].source = INSTALL
    notebook.metadata = {"kernelspec": {"display_name": "Python 3", "language": "python", "name": "python3"}, "language_info": {"name": "python"}}
    return nbformat.writes(notebook) != before


@contextmanager
def open_client(notebook: Any, **options: Any) -> Iterator[NotebookClient]:
    """What runs a notebook in a kernel.

    Jupyter would choose free ports and close them until the kernel has started, so another program could take one. Socket files have no such gap.
    """
    with TemporaryDirectory() as directory:
        # On Windows, Jupyter has only ports.
        connection = {} if os.name == "nt" else {"transport": "ipc", "ip": f"{directory}/socket"}
        yield NotebookClient(notebook, timeout=PATIENCE, config=Config(KernelManager=connection), **options)


async def run(path: Path, answer: bool) -> str:
    """Runs a notebook from top to bottom, and returns its page. It runs as it is, or with an answer to each question."""
    notebook = nbformat.read(path, as_version=4)
    if clean(notebook):
        raise Wrong("it has outputs or another first cell; `python/run_lessons.py --clean` corrects that")

    plain = ["--InteractiveShell.colors=nocolor"]
    with open_client(notebook, extra_arguments=plain, coalesce_streams=True, resources={"metadata": {"path": str(path.parent)}}) as client:
        async with client.async_setup_kernel():
            await run_cells(client, answer)
    return page(notebook, path.name)


async def run_cells(client: NotebookClient, answer: bool) -> None:
    cells = client.nb.cells
    for index, (cell, following) in enumerate(zip(cells, [*cells[1:], None], strict=True)):
        solution = SOLUTION.match(following.source) if following else None
        question = cell.source
        if solution and answer:
            cell.source = solution[1]
        await client.async_execute_cell(cell, index)
        if solution:
            expect("✓" if answer else "…", cell)
            # The page shows the question, and the solution only to those who open it.
            cell.update(source=question, outputs=[])


def expect(mark: str, question: Any) -> None:
    """Compares the verdict on an answer with the one that it should get."""
    said = "".join(output.data["text/plain"] for output in question.outputs if output.output_type == "execute_result")
    if not said.startswith(mark):
        raise Wrong(f"this should give a {mark}:\n{question.source}\n\n{said}")


def page(notebook: Any, name: str) -> str:
    """A page of the book with the notebook's text, code and output."""
    title, start = notebook.cells[0].source.split("\n", 1)
    parts = [title, f"*This is the notebook `{name}`, in which you write and run code yourself. [How to start it](../lessons.md)*", start.strip()]
    for cell in notebook.cells[1:]:
        if cell.cell_type == "markdown":
            parts.append(cell.source)
        elif cell.source != INSTALL:
            parts += [f"```python\n{cell.source}\n```", *map(show, cell.outputs)]
    return "\n\n".join(filter(None, parts)) + "\n"


def show(output: Any) -> str:
    """An output in Markdown, which ends HTML at an empty line."""
    data = output.get("data", {})
    if "image/png" in data:
        return f'<img alt="" src="data:image/png;base64,{data["image/png"].strip()}">'
    if "text/html" in data:
        return re.sub(r"\n\s*\n", "\n", data["text/html"]).strip()
    text = output.get("text") or data.get("text/plain", "")
    return f"```text\n{text.rstrip()}\n```" if text else ""


async def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0] if __doc__ else None)
    parser.add_argument("notebooks", nargs="*", type=Path, default=sorted(NOTEBOOKS.glob("[!.]*.ipynb")), help="all if none is named")
    parser.add_argument("--pages", type=Path, metavar="DIR", help="write pages for the book, which `docs/build --lessons DIR` shows")
    parser.add_argument("--clean", action="store_true", help="do not run them, but remove their outputs")
    options = parser.parse_args()
    if options.clean:
        for path in options.notebooks:
            notebook = nbformat.read(path, as_version=4)
            if clean(notebook):
                nbformat.write(notebook, path)
                print(f"{path.name}: cleaned")
        return 0
    if options.pages:
        options.pages.mkdir(parents=True, exist_ok=True)
    turns = asyncio.Semaphore(os.cpu_count() or 1)

    async def report(path: Path, answer: bool) -> bool:
        what = f"{path.name} with {'answers' if answer else 'open questions'}"
        async with turns:
            start = time.monotonic()
            try:
                made = await run(path, answer)
            except (Wrong, CellExecutionError, CellTimeoutError) as error:
                print(f"{what}: {error}", file=sys.stderr)
                return False
            if options.pages and answer:
                (options.pages / f"{path.stem}.md").write_text(made, encoding="utf-8")
            print(f"{what}: {time.monotonic() - start:.0f} s", flush=True)
            return True

    runs = [report(path, answer) for path in options.notebooks for answer in (False, True)]
    return 0 if all(await asyncio.gather(*runs)) else 1


if __name__ == "__main__":
    sys.exit(asyncio.run(main()))
