"""The examples of the book work as they are printed."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

PAGE = Path(__file__).parents[2] / "docs/src/python.md"
EXAMPLES = re.findall(r"^```python\n(.*?)^```$", PAGE.read_text(), re.MULTILINE | re.DOTALL)


def test_network_example(capsys: pytest.CaptureFixture[str]) -> None:
    exec(EXAMPLES[0], {})
    # Hashes differ each time.
    printed = re.sub(r"[0-9a-f]{12}…", "HASH", capsys.readouterr().out)
    pictures = re.findall(r"^```text\n(.*?)^```$", PAGE.read_text(), re.MULTILINE | re.DOTALL)
    assert printed == re.sub(r"[0-9a-f]{12}…", "HASH", pictures[0])


def test_refusal_example(capsys: pytest.CaptureFixture[str]) -> None:
    exec(EXAMPLES[1], {})
    assert capsys.readouterr().out == "HDR-01\n"


def test_examples_of_tests_pass_in_pytest(tmp_path: Path) -> None:
    pytest.importorskip("hypothesis")
    examples = re.findall(r"^```python\n(.*?)^```$", PAGE.with_name("python-tests.md").read_text(), re.MULTILINE | re.DOTALL)
    (tmp_path / "test_mine.py").write_text("\n".join(examples))
    ran = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=tmp_path, capture_output=True, text=True)
    assert ran.returncode == 0 and "2 passed" in ran.stdout, ran.stdout


def test_byte_examples(capsys: pytest.CaptureFixture[str]) -> None:
    text = PAGE.with_name("python-bytes.md").read_text()
    for example in re.findall(r"^```python\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        exec(example, {})
    printed = capsys.readouterr().out
    assert "IN-01\nBLK-06\nBLK-02\n" in printed
    assert printed.endswith("HDR-05\n")
    assert "this network's with" in printed


def test_lab_examples(capsys: pytest.CaptureFixture[str]) -> None:
    text = PAGE.with_name("python-labs.md").read_text()
    for example, printed in re.findall(r"^```python\n(.*?)^```$(?:\n\n```text\n(.*?)^```$)?", text, re.MULTILINE | re.DOTALL):
        exec(example, {})
        assert capsys.readouterr().out.startswith(printed)


def test_contract_examples() -> None:
    text = PAGE.with_name("python-contracts.md").read_text()
    for example in re.findall(r"^```python\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        exec(example, {})


def test_table_example(capsys: pytest.CaptureFixture[str]) -> None:
    text = PAGE.with_name("python-pictures.md").read_text()
    for example in re.findall(r"^```python\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        exec(example, {})
    assert capsys.readouterr().out.splitlines()[-1] == "20.0"
