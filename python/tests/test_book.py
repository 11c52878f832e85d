"""The examples of the package's README work as they are printed."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

README = (Path(__file__).parents[1] / "README.md").read_text(encoding="utf-8")
SECTIONS = dict(section.split("\n", 1) for section in README.split("\n## ")[1:])


def blocks(section: str, language: str = "python") -> list[str]:
    found = re.findall(rf"^```{language}\n(.*?)^```$", SECTIONS[section], re.MULTILINE | re.DOTALL)
    assert found, f"the section {section} has no example"
    return found


def test_network_example(capsys: pytest.CaptureFixture[str]) -> None:
    exec(blocks("Networks")[0], {})
    # Hashes differ each time.
    printed = re.sub(r"[0-9a-f]{12}…", "HASH", capsys.readouterr().out)
    assert printed == re.sub(r"[0-9a-f]{12}…", "HASH", blocks("Networks", "text")[0])


def test_refusal_example(capsys: pytest.CaptureFixture[str]) -> None:
    exec(blocks("Networks")[1], {})
    assert capsys.readouterr().out == "HDR-01\n"


def test_examples_of_tests_pass_in_pytest(tmp_path: Path) -> None:
    pytest.importorskip("hypothesis")
    (tmp_path / "test_mine.py").write_text("\n".join(blocks("Tests")), encoding="utf-8")
    ran = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=tmp_path, capture_output=True, text=True)
    assert ran.returncode == 0 and "2 passed" in ran.stdout, ran.stdout


def test_byte_examples(capsys: pytest.CaptureFixture[str]) -> None:
    for example in blocks("Bytes"):
        exec(example, {})
    printed = capsys.readouterr().out
    assert "IN-01\nBLK-06\nBLK-02\n" in printed
    assert printed.endswith("HDR-05\n")
    assert "this network's with" in printed


def test_lab_examples(capsys: pytest.CaptureFixture[str]) -> None:
    text = SECTIONS["Labs and the simulator"]
    for example, printed in re.findall(r"^```python\n(.*?)^```$(?:\n\n```text\n(.*?)^```$)?", text, re.MULTILINE | re.DOTALL):
        exec(example, {})
        assert capsys.readouterr().out.startswith(printed)


def test_contract_examples() -> None:
    for example in blocks("Contracts"):
        exec(example, {})


def test_table_example(capsys: pytest.CaptureFixture[str]) -> None:
    for example in blocks("Pictures and tables"):
        exec(example, {})
    assert capsys.readouterr().out.splitlines()[-1] == "20.0"
