"""Tables as text and HTML, and in pandas."""

import json
from dataclasses import dataclass
from decimal import Decimal

import pytest

from tallystick import Network, sweep
from tallystick.node import Waiting
from tallystick.table import Table


@dataclass(frozen=True)
class Row:
    txid: str
    fee: Decimal
    size: int


TABLE = Table([Row("ab" * 32, Decimal("0.5"), 9), Row("cd" * 32, Decimal("12.25"), 110)])


def test_text_aligns_amounts_and_shortens_hashes() -> None:
    assert repr(TABLE).splitlines() == [
        "txid             fee  size",
        "abababababab…   0.5      9",
        "cdcdcdcdcdcd…  12.25   110",
    ]


def test_text_measures_cells_as_a_terminal_does() -> None:
    labels = ["五月房租", "cafe\u0301"]
    assert repr(Table([Row(label, Decimal(1), 9) for label in labels])).splitlines() == [
        "txid      fee  size",
        "五月房租    1     9",
        "cafe\u0301        1     9",
    ]


def test_html_escapes_text_and_keeps_the_whole_hash() -> None:
    html = Table([Row("<b>", Decimal(1), 1), *TABLE])._repr_html_()
    assert "<b>" not in html and "&lt;b&gt;" in html
    assert f'title="{"ab" * 32}"' in html


def test_html_aligns_amounts_at_their_points() -> None:
    assert '>0.5<span style="visibility:hidden">0</span></td>' in TABLE._repr_html_()
    assert '>7<span style="visibility:hidden">.00</span></td>' in Table([Row("", Decimal(7), 1), *TABLE])._repr_html_()


def test_slice_is_a_table() -> None:
    assert isinstance(TABLE[1:], Table) and TABLE[1:] == [TABLE[1]]


def test_long_tables_say_what_they_leave_out() -> None:
    table = Table(Row(f"{n}", Decimal(n), n) for n in range(100))
    assert "… 80 more rows …" in repr(table) and "… 80 more rows …" in table._repr_html_()
    assert len(repr(table).splitlines()) == 22


def test_empty_table_says_so() -> None:
    assert repr(Table([])) == "(no rows)" and "(no rows)" in Table([])._repr_html_()


@pytest.mark.parametrize("indent", [None, 2])
def test_json_has_an_object_for_each_row(indent: int | None) -> None:
    rows = [{"txid": "ab" * 32, "fee": 0.5, "size": 9}, {"txid": "cd" * 32, "fee": 12.25, "size": 110}]
    assert json.loads(json.dumps({"rows": TABLE}, indent=indent)) == {"rows": rows}
    assert TABLE.to_dicts() == rows


def test_json_has_nested_results() -> None:
    found = sweep(lambda size: {"rows": TABLE[:size], "raw": b"\x01", "fees": {"a": (Decimal(2),)}}, {"size": [1]})
    assert json.loads(json.dumps(found)) == [{"size": 1, "rows": TABLE[:1].to_dicts(), "raw": "01", "fees": {"a": [2]}}]


def test_json_of_history_keeps_every_notch(network: Network) -> None:
    payment = network.alice.pay(network.bob, "999.12345678")
    assert json.dumps(network.nodes[0].mempool) == f'["{payment.txid}"]'
    network.mine()
    entry = json.loads(json.dumps(network.bob.history), parse_float=Decimal)[0]
    assert (entry["txid"], entry["amount"], entry["height"], entry["ended"]) == (payment.txid, Decimal("999.12345678"), 1, None)


@pytest.mark.parametrize("library", ["pandas", "polars"])
def test_data_frames_have_numbers(library: str) -> None:
    make = pytest.importorskip(library).DataFrame
    frame = make(TABLE)
    assert list(frame.columns) == ["txid", "fee", "size"]
    assert str(frame["fee"].dtype).lower() == "float64" and frame["fee"].sum() == 12.75
    waiting = make(Table([Waiting("ab" * 32, 260, 520, 2.0, [])]))
    assert (waiting["txid"][0], waiting["fee_rate"][0]) == ("ab" * 32, 2)
    assert [row.fee for row in TABLE] == [Decimal("0.5"), Decimal("12.25")], "everybody else gets exact amounts"
