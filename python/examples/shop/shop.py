#!/usr/bin/env python3
"""A small shop. It shows an address for each order, waits for confirmations before it delivers, and notices when a payment disappears.

shop.py WALLET_FILE runs it at http://127.0.0.1:8000. It needs only Python and the program `tally`.
"""

from __future__ import annotations

import json
import sqlite3
import subprocess
import sys
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from html import escape
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs

# In notches. 1 TALLY has a hundred million.
PRICES = {"coffee": 5_000_000, "cake": 12_000_000, "coffee machine": 40_000_000_000}

TABLES = """
create table if not exists orders (number integer primary key, article text, price integer, address text, is_delivered integer default 0);
create table if not exists payments (txid text primary key, amounts text);
"""


@dataclass(frozen=True)
class Order:
    number: int
    article: str
    price: int
    address: str
    is_delivered: bool
    confirmations: int | None
    """`None` if there is no payment, or if it has disappeared."""

    @property
    def state(self) -> str:
        if self.confirmations is None:
            return "DELIVERED, BUT NOT PAID" if self.is_delivered else "waits for a payment"
        return "delivered" if self.is_delivered else f"paid, with {self.confirmations} confirmations"


class Shop:
    def __init__(self, wallet: Sequence[str], file: Path, confirmations: int = 3) -> None:
        self.wallet = wallet
        """The beginning of the wallet's command line."""
        self.confirmations = confirmations
        """With fewer, a reorganisation could still take the money away."""
        # The orders survive a crash.
        self.file = sqlite3.connect(file, isolation_level=None)
        self.file.executescript(TABLES)

    def ask(self, *words: str) -> Any:
        """Runs a command of the wallet. Nobody reads its warnings here, so they wait for the owner."""
        done = subprocess.run([*self.wallet, "--background", "--json", *words], capture_output=True, text=True)
        if done.returncode != 0:
            # The last line is for programs. A wallet that was killed has not written it.
            last = done.stderr.strip().rpartition("\n")[2]
            error = json.loads(last)["error"] if last.startswith('{"error"') else {"kind": "killed", "message": last}
            raise OSError(f"{error['kind']}: {error['message']}")
        return json.loads(done.stdout)

    def order(self, article: str) -> Order:
        """Takes an order. It has an address of its own, so the shop knows what a payment is for."""
        address = self.ask("address", "--new")["address"]
        # If an older copy of the wallet's file was put back, the wallet does not know which addresses it has given out.
        while self.file.execute("select 1 from orders where address = ?", (address,)).fetchone():
            address = self.ask("address", "--new")["address"]
        row = (article, PRICES[article], address)
        number = self.file.execute("insert into orders (article, price, address) values (?, ?, ?)", row).lastrowid
        return next(order for order in self.orders() if order.number == number)

    def orders(self) -> list[Order]:
        """All orders, with what the chain says about their payments now."""
        # A payment that another one has replaced is listed as ended.
        known = {payment["txid"]: payment["confirmations"] for payment in self.ask("history") if "ended" not in payment}
        payments = [(known[txid], json.loads(amounts)) for txid, amounts in self.file.execute("select * from payments") if txid in known]

        def confirmations(address: str, price: int) -> int | None:
            return max((depth for depth, amounts in payments if amounts.get(address, 0) >= price), default=None)

        rows = self.file.execute("select number, article, price, address, is_delivered from orders")
        return [
            Order(number, article, price, address, bool(is_delivered), confirmations(address, price)) for number, article, price, address, is_delivered in rows
        ]

    def look(self) -> None:
        """Finds new payments, and delivers what is paid for good. Call it often."""
        # Not among the wallet's coins: its owner may have spent them already.
        read = {txid for (txid,) in self.file.execute("select txid from payments")}
        for payment in self.ask("history"):
            if payment["txid"] not in read and "ended" not in payment and "unsent" not in payment:
                amounts: Counter[str] = Counter()
                for output in self.ask("transaction", payment["txid"])["outputs"]:
                    amounts[output["address"]] += output["value"]
                self.file.execute("insert into payments values (?, ?)", (payment["txid"], json.dumps(amounts)))
        for order in self.orders():
            if order.confirmations is not None and order.confirmations >= self.confirmations:
                self.file.execute("update orders set is_delivered = 1 where number = ?", (order.number,))


def page(shop: Shop) -> str:
    buttons = "".join(f'<button name="article">{escape(article)}</button> ' for article in PRICES)
    rows = "".join(
        f"<tr><td>{order.number}<td>{escape(order.article)}<td>{order.price / 10**8:g} TALLY<td><code>{order.address}</code><td>{order.state}"
        for order in shop.orders()
    )
    return f'<!doctype html><title>Shop</title><meta http-equiv="refresh" content="3"><form method="post">{buttons}</form><table cellpadding="8">{rows}</table>'


def serve(shop: Shop, port: int) -> HTTPServer:
    """The shop's page. Between two requests, the shop looks for payments."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.answer(200, page(shop))

        def do_POST(self) -> None:
            form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
            article = form.get("article", [""])[0]
            if article not in PRICES:
                return self.answer(400, "There is no such article.")
            shop.order(article)
            self.answer(303, "")

        def answer(self, status: int, text: str) -> None:
            self.send_response(status)
            self.send_header("Content-Type", "text/html; charset=utf-8")
            self.send_header("Location", "/")
            self.end_headers()
            self.wfile.write(text.encode())

    class Server(HTTPServer):
        def service_actions(self) -> None:
            shop.look()

    return Server(("127.0.0.1", port), Handler)


if __name__ == "__main__":
    with serve(Shop(["tally", "wallet", "--wallet", sys.argv[1]], Path("orders.db")), 8000) as server:
        server.serve_forever()
