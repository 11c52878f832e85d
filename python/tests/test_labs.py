"""The labs from Python, and sweeps over them."""

import inspect
import json
import pickle
import random
import re
import subprocess
from concurrent.futures import Executor, ProcessPoolExecutor
from pathlib import Path

import pytest

from tallystick import Refused, TallyError, World, labs, sweep
from tallystick.labs import Lab, Results
from tallystick.programs import find

PAGE = Path(__file__).parents[1] / "README.md"


def test_every_lab_is_a_function() -> None:
    printed = subprocess.run([*find(None).testnet, "lab", "list"], capture_output=True, text=True, check=True)
    names = [line.split()[0].replace("-", "_") for line in printed.stdout.splitlines()]
    assert [name for name in dir(labs) if isinstance(getattr(labs, name), Lab)] == sorted(names)
    assert [lab.name for lab in labs.overview()] == names


def test_results_are_rows_of_numbers() -> None:
    results = labs.double_spend(share=0.2, confirmations=[0, 6], trials=1000, worlds=5, seed=7)
    assert [row.confirmations for row in results] == [0, 6]
    assert results[0].measured > 0.1 > results[1].measured
    assert all(row.low <= row.measured <= row.high for row in results)
    assert results.figures == {"share": 0.2, "confirmations_for_a_risk_of_0.001": 11}
    assert results == labs.double_spend(share=0.2, confirmations=[0, 6], trials=1000, worlds=5, seed=7), "the same seed gives the same numbers"
    assert str(results).startswith("confirmations")


@pytest.mark.parametrize(
    ("lab", "options", "column"),
    [
        ("double_spend", {"confirmations": range(3), "rule": "tie", "trials": 1000, "worlds": 2}, "nakamoto"),
        # In two worlds, it misses the theory.
        ("partition", {"worlds": 2}, "payments_lost"),
        ("eclipse", {"worlds": 2}, "f_8"),
        ("worlds", {"seeds": 2}, "failed"),
    ],
)
def test_labs_have_their_own_columns(lab: str, options: dict[str, object], column: str) -> None:
    results: Results = getattr(labs, lab)(**options)
    assert all(getattr(row, column) >= 0 for row in results)
    assert pickle.loads(pickle.dumps(results)) == results
    assert json.loads(json.dumps({"rows": results, **results.figures})) == {"rows": [vars(row) for row in results], **results.figures}


def test_labs_explain_themselves() -> None:
    assert "gamma: Share of the honest hash rate" in inspect.getdoc(labs.selfish)  # type: ignore[operator]
    assert str(inspect.signature(labs.selfish)).startswith("(*, share='0.3,0.35,0.4,0.45', gamma='0', ")


def test_wrong_options_say_what_exists() -> None:
    with pytest.raises(AttributeError, match="there is no lab 'selfless'\nhint: there are worlds, gossip, "):
        print(labs.selfless)
    with pytest.raises(TallyError, match="the lab selfish has no option 'shares'\nhint: it has share, gamma, blocks, seed, worlds"):
        labs.selfish(shares=0.4)
    with pytest.raises(Refused, match=r"a share between 0 and 0\.49"):
        labs.selfish(share=0.6)


def stale_blocks(delay: int, seed: int) -> float:
    blocks = World(nodes=3, seed=seed, delay=delay, spacing=1, halflife=0, payments=0).run(60).blocks
    return sum(block.stale for block in blocks) / len(blocks)


def test_sweep_runs_every_combination() -> None:
    rows = sweep(stale_blocks, {"delay": [10, 1000]}, seeds=range(3))
    assert [(row.delay, row.seed) for row in rows] == [(10, 0), (10, 1), (10, 2), (1000, 0), (1000, 1), (1000, 2)]
    assert sum(row.result for row in rows[:3]) < sum(row.result for row in rows[3:])


SETTINGS: dict[str, list[float]] = {"share": [0.1, 0.3], "confirmations": [1, 2], "trials": [1000], "worlds": [2]}


def test_sweep_of_a_lab_has_its_columns() -> None:
    rows = sweep(labs.double_spend, SETTINGS)
    assert [(row.share, row.confirmations, row.trials) for row in rows] == [(0.1, 1, 1000), (0.1, 2, 1000), (0.3, 1, 1000), (0.3, 2, 1000)]
    assert rows[1].measured < rows[3].measured


def square(x: int) -> dict[str, int]:
    return {"x": x * x}


def test_wrong_sweeps_say_what_to_change() -> None:
    with pytest.raises(TypeError, match=r"such as \{'x': \[2\]\}"):
        sweep(square, {"x": 2})  # type: ignore[dict-item]
    with pytest.raises(TallyError, match="'x' is a setting, but the function also returns it"):
        sweep(square, {"x": [1, 2]})


def check_executor(executor: Executor) -> None:
    assert sweep(labs.double_spend, SETTINGS, seeds=range(2), executor=executor) == sweep(labs.double_spend, SETTINGS, seeds=range(2))


def test_sweep_in_processes() -> None:
    with ProcessPoolExecutor(2) as executor:
        check_executor(executor)


def draw(x: int) -> int:
    return random.getrandbits(64) + x


def test_sweep_on_a_dask_cluster() -> None:
    distributed = pytest.importorskip("distributed")
    with (
        distributed.LocalCluster(n_workers=2, threads_per_worker=1, host="127.0.0.1", dashboard_address=None) as cluster,
        distributed.Client(cluster) as client,
    ):
        # As in the README.
        [example] = re.findall(r"Client\(.*?\)(\.get_executor\(.*?\))", PAGE.read_text(encoding="utf-8"))
        executor = eval(f"client{example}", {"client": client})
        check_executor(executor)
        assert len({row.result for row in sweep(draw, {"x": [1] * 5}, executor=executor)}) == 5, "repeated measurements are not merged"


def test_reports_are_read_as_they_are_printed() -> None:
    printed = subprocess.run([*find(None).testnet, "lab", "cap", "--worlds", "2", "--no-plot", "--json"], capture_output=True, text=True)
    report = json.loads(printed.stdout)
    results = labs.cap(worlds=2)
    assert [row.larger_side_theory for row in results] == [row["larger_side_theory"] for row in report["rows"]]
    assert results.figures["availability"] == report["availability"]
