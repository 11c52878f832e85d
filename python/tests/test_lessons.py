"""The questions of the lessons, and the notebooks around them. `run_lessons.py` runs the notebooks."""

import json
import subprocess
import sys
from collections.abc import Callable
from hashlib import sha256
from pathlib import Path
from typing import cast

import pytest

from tallystick import Network, Output, Refused
from tallystick.lessons import Verdict, by_hand, check, check_function, coffee, fees, forks, keys, signers
from tallystick.lessons.__main__ import NOTEBOOKS, copy_lessons

PAGES = Path(__file__).parents[2] / "docs/src/lessons"


@pytest.mark.parametrize(
    ("answer", "verdict"),
    [
        (..., "… Write your answer"),
        (2, "✓ Both are kept."),
        (2.0, "✓ Both are kept."),
        (1, "✗ Which one?"),
        (7, "✗ Count them."),
        ("2", "✗ The answer is a number. Write it without quotes."),
        (True, "✗ The answer should be a number, and this is `True` or `False`."),
        (len, "✗ This is a function. Put `()` behind its name"),
    ],
)
def test_verdicts_on_values(answer: object, verdict: str) -> None:
    assert repr(check(answer, 2, "Both are kept.", {1: "Which one?"}, "Count them.")).startswith(verdict)


def test_only_a_right_verdict_is_true() -> None:
    verdicts = [coffee.earned(answer=answer) for answer in (0.15, 99, ...)]
    assert [(verdict.state, bool(verdict)) for verdict in verdicts] == [("right", True), ("wrong", False), ("open", False)]


def test_verdicts_on_functions() -> None:
    def ask(answer: object) -> str:
        return repr(check_function(answer, max, [([3, 1],), ([1, 2],)], "Well done.", {min: "That is the smallest."}))

    assert ask(max) == "✓ Well done."
    assert ask(min) == "✗ `min([3, 1])` returns `1`, but `3` is right. That is the smallest."
    assert ask(lambda numbers: numbers[0]) == "✗ `<lambda>([1, 2])` returns `1`, but `2` is right."
    assert ask(lambda numbers: numbers[5]) == "✗ `<lambda>([3, 1])` ends with an error: `IndexError: list index out of range`."
    assert ask(lambda numbers: ...).startswith("… Your function returns nothing yet")
    assert ask(print).startswith("✗ Your function returns nothing. Its result must be behind `return`")
    assert ask(lambda numbers: sha256()).startswith("✗ Your function returns an object of `hashlib`")
    assert ask(3) == "✗ The answer should be a function, and this is a number. Write it with `def`, and give its name, without `()` behind it."


def test_lists_and_tuples_are_the_same_answer() -> None:
    assert check([5, 10], (5, 10), "Yes.", {}, "").state == "right"
    assert check([10, 5], (5, 10), "", {(10, 5): "The other way around."}, "").text == "The other way around."
    assert check((5, ...), (5, 10), "", {}, "").state == "open"
    assert keys.sign(lambda *arguments: list(keys.signature(*arguments))).state == "right"


def test_each_byte_of_a_payment_is_protected(network: Network) -> None:
    """Lesson 1 invites students to change one."""
    payment, node = network.alice.sign(network.bob, 5), network.nodes[0]
    for place in range(len(payment.raw)):
        changed = bytearray(payment.raw)
        changed[place] ^= 1
        with pytest.raises(Refused):
            node.send_transaction(bytes(changed))
    assert node.send_transaction(payment) == payment.txid


def test_witness_in_the_wrong_place(network: Network) -> None:
    coin = Output("ab" * 32, 0, 10**9, "")
    unsigned = b"".join(content for _, content in by_hand.parts(coin, bytes(32), bytes(32)))
    for answer in (unsigned, unsigned + bytes(116)):
        assert by_hand.send(network, answer).text.startswith("After 48 bytes, a node expects the witness.")
    assert by_hand.change(coin, 5.9999974).text == "That is right in TALLY. Write it in notches."
    reversed_signature = by_hand.witness(lambda key, signature: bytes(4) + key + by_hand.little(1, 8) + signature[::-1] + bytes(8))
    assert reversed_signature.text.startswith("All is right up to byte 44. There, the signature has")


def test_conditions_are_named_in_whole_sentences(network: Network) -> None:
    assert signers.will(network, "alice").text.startswith("There is no Carol")
    network.person("carol")
    assert signers.will(network, "Alice OR (Bob and older(20 blocks))")
    assert signers.will(network, "alice or (bob and older(20 blocks))").text.startswith("It needs Alice, or Bob and 20 blocks of waiting. ")


def test_room_of_a_block_is_the_lessons(network: Network) -> None:
    fees.payday(network)
    assert fees.ROOM - 260 < sum(payment.size for payment in network.nodes[0].mempool) <= fees.ROOM
    cheap = network.alice.pay(network.bob, 1, fee_rate=1)
    assert fees.after_payday(network, cheap, 0).state == "right"
    network.mine()
    assert cheap.confirmations == 0
    assert f"{fees.ROOM:,}" in (NOTEBOOKS / "6-fees.ipynb").read_text()


def test_help_copies_nothing(tmp_path: Path) -> None:
    shown = subprocess.run([sys.executable, "-m", "tallystick.lessons", "--help"], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert "opens them in JupyterLab" in shown.stdout
    assert list(tmp_path.iterdir()) == []


QUESTIONS = [
    by_hand.number,
    by_hand.outpoint,
    by_hand.output,
    by_hand.txid,
    by_hand.witness,
    fees.fill,
    forks.choose,
    keys.different_bits,
    keys.is_valid,
    keys.sign,
    keys.tagged_hash,
]


@pytest.mark.parametrize("question", QUESTIONS, ids=lambda question: f"{question.__module__.rpartition('.')[2]}.{question.__name__}")
def test_each_mistake_has_its_reason(question: Callable[[object], Verdict], monkeypatch: pytest.MonkeyPatch) -> None:
    module = sys.modules[question.__module__]
    with monkeypatch.context() as patch:
        # The question gives its mistakes to `check_function` as the last argument.
        patch.setattr(module, "check_function", lambda *arguments: arguments[-1])
        mistakes = cast("dict[Callable[..., object], str]", question(...))
    assert mistakes
    for mistake, reason in mistakes.items():
        assert question(mistake).state == "wrong"
        assert question(mistake).text.endswith(reason)


def test_verdict_in_a_notebook_is_text() -> None:
    shown = Verdict("wrong", "`<b>` is not `x`.")._repr_html_()
    assert "<code>&lt;b&gt;</code> is not <code>x</code>." in shown


def test_lessons_have_pages_with_their_titles() -> None:
    def title(notebook: Path) -> str:
        return str(json.loads(notebook.read_text())["cells"][0]["source"][0]).strip()

    titles = {notebook.stem: title(notebook) for notebook in NOTEBOOKS.glob("[!.]*.ipynb")}
    assert titles == {page.stem: page.read_text().partition("\n")[0] for page in PAGES.glob("[!.]*.md") if page.stem in titles}


def write_handout(folder: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, "-m", "tallystick.lessons", "--without-solutions", folder], capture_output=True, text=True)


def test_handout_has_everything_but_solutions(tmp_path: Path) -> None:
    assert write_handout(tmp_path).returncode == 0
    for notebook in NOTEBOOKS.glob("[!.]*.ipynb"):
        whole, handout = (json.loads(path.read_text())["cells"] for path in (notebook, tmp_path / notebook.name))
        kept = [cell for cell in whole if cell["source"][0] != "<details>\n"]
        assert len(kept) < len(whole) and handout[:-1] == kept[:-1]
        assert "".join(handout[-1]["source"]) == "".join(kept[-1]["source"]).partition("\n\n<details>")[0]
        assert "<details>" not in (tmp_path / notebook.name).read_text()


def test_handout_refuses_a_folder_with_solutions(tmp_path: Path) -> None:
    copy_lessons(tmp_path)
    refused = write_handout(tmp_path)
    assert refused.returncode == 1 and "1-keys.ipynb has solutions" in refused.stderr
    assert (tmp_path / "1-keys.ipynb").read_text() == (NOTEBOOKS / "1-keys.ipynb").read_text()


def test_copied_lessons_keep_their_answers(tmp_path: Path) -> None:
    copy_lessons(tmp_path)
    notebook = tmp_path / "4-forks.ipynb"
    notebook.write_text("with answers")
    copy_lessons(tmp_path)
    assert notebook.read_text() == "with answers"
