"""Makes mutants of a function: copies with one small mistake each."""

import ast
from collections.abc import Iterator
from copy import deepcopy

# A bound includes its limit or excludes it, and a comparison for equality looks only to one side.
COMPARISONS: dict[type[ast.cmpop], list[ast.cmpop]] = {
    ast.Lt: [ast.LtE()],
    ast.LtE: [ast.Lt()],
    ast.Gt: [ast.GtE()],
    ast.GtE: [ast.Gt()],
    ast.Eq: [ast.LtE(), ast.GtE()],
    ast.NotEq: [ast.Lt(), ast.Gt()],
}
# The step that moves a bound in the other direction.
STEPS: dict[type[ast.cmpop], str] = {ast.Lt: "- 1", ast.LtE: "+ 1", ast.Gt: "+ 1", ast.GtE: "- 1"}
# Functions and methods that go through the items of their first argument.
READERS = {"join", "sorted", "sum", "update"}

Change = tuple[str, object, object]
"""A description, a part of the syntax tree, and what replaces that part."""


def make_mutants(function: ast.FunctionDef) -> dict[str, str]:
    """The source of each mutant, by a description of its mistake. Lines are counted from the `def`."""
    function = ast.increment_lineno(deepcopy(function), 1 - function.lineno)
    descriptions: dict[str, str] = {}
    for description, old, new in find_changes(function):
        # `deepcopy` believes that it has copied the old part already, and takes the new one.
        source = ast.unparse(deepcopy(function, {id(old): new}))
        while source not in descriptions and description in descriptions.values():
            description += ", further right"
        descriptions.setdefault(source, description)
    return {description: source for source, description in descriptions.items()}


def find_changes(function: ast.FunctionDef) -> Iterator[Change]:
    for node in ast.walk(function):
        for old, new in (*change_expression(node), *drop_condition(node), *skip_item(node)):
            yield f"line {old.lineno}: {ast.unparse(old)} → {ast.unparse(new)}", old, new
        for block in (getattr(node, "body", None), getattr(node, "orelse", None)):
            if isinstance(block, list):
                yield from move_statements(block)


def ignore_arguments(function: ast.FunctionDef) -> dict[str, str]:
    """Mutants that keep the first value of an argument, like a student who copies a number from the example."""
    mutants = {}
    for name in (argument.arg for argument in function.args.args):
        keep = ast.parse(f"{name} = globals().setdefault('first value', {name})").body
        mutants[f"{name} keeps its first value"] = ast.unparse(deepcopy(function, {id(function.body): keep + function.body}))
    return mutants


def parse(template: str, *parts: ast.expr) -> ast.expr:
    return ast.parse(template.format(*(f"({ast.unparse(part)})" for part in parts)), mode="eval").body


def change_expression(node: ast.AST) -> Iterator[tuple[ast.expr, ast.expr]]:
    """Moves a number or a bound by one, or drops a term or a step."""
    match node:
        case ast.Constant(value=bool(value)):
            yield node, ast.Constant(not value)
        case ast.Constant(value=int(value)):
            yield from ((node, parse(str(value + step))) for step in (-1, 1))
        case ast.BinOp(left=left, right=right):
            yield from ((node, left), (node, right))
        case ast.Compare(left=left, ops=signs, comparators=limits):
            for place, sign in enumerate(signs):
                for other in COMPARISONS.get(type(sign), []):
                    yield node, ast.Compare(left, [*signs[:place], other, *signs[place + 1 :]], limits)
                if step := STEPS.get(type(sign)):
                    yield limits[place], parse(f"{{}} {step}", limits[place])
        case ast.Call(func=ast.Name(id="sorted" | "reversed"), args=[items]) | ast.Subscript(value=items, slice=ast.Slice()):
            yield node, items
        case ast.Call(func=ast.Name(id="any"), args=[items]):
            yield node, parse("all({})", items)


def drop_condition(node: ast.AST) -> Iterator[tuple[ast.expr, ast.expr]]:
    match node:
        case ast.BoolOp(op=word, values=conditions):
            for dropped in conditions:
                rest = [condition for condition in conditions if condition is not dropped]
                yield node, ast.BoolOp(word, rest) if rest[1:] else rest[0]
        case ast.Compare(left=low, ops=[first, second], comparators=[middle, high]):
            yield from ((node, ast.Compare(low, [first], [middle])), (node, ast.Compare(middle, [second], [high])))
        case ast.If(test=condition) | ast.IfExp(test=condition) | ast.comprehension(ifs=[condition]):
            yield from ((condition, ast.Constant(always)) for always in (True, False))


def skip_item(node: ast.AST) -> Iterator[tuple[ast.expr, ast.expr]]:
    """Skips the first or the last item of anything that the function goes through."""
    match node:
        case ast.For(iter=items) | ast.comprehension(iter=items) | ast.Compare(ops=[ast.In() | ast.NotIn()], comparators=[items]):
            template = "list({})[%s]"
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name), args=[items]) if name in READERS and not isinstance(items, ast.GeneratorExp):
            template = "list({}.items())[%s]" if name == "update" else "list({})[%s]"
        case _:
            return
    yield from ((items, parse(template % part, items)) for part in ("1:", ":-1"))


def move_statements(block: list[ast.stmt]) -> Iterator[Change]:
    """Drops a statement, moves one out of its loop, or moves the next one into the loop."""
    for place, statement in enumerate(block):
        before, after = block[:place], block[place + 1 :]
        yield f"line {statement.lineno} is dropped", block, [*before, ast.Pass(), *after]
        if isinstance(statement, ast.For | ast.While):
            for inner in statement.body:
                loop = with_body(statement, [other for other in statement.body if other is not inner] or [ast.Pass()])
                yield f"line {inner.lineno} is before its loop", block, [*before, inner, loop, *after]
                yield f"line {inner.lineno} is behind its loop", block, [*before, loop, inner, *after]
            if after:
                yield f"line {after[0].lineno} is in the loop above", block, [*before, with_body(statement, [*statement.body, after[0]]), *after[1:]]
            if before:
                yield f"line {before[-1].lineno} is in the loop below", block, [*before[:-1], with_body(statement, [before[-1], *statement.body]), *after]


def with_body(loop: ast.For | ast.While, body: list[ast.stmt]) -> ast.stmt:
    return deepcopy(loop, {id(loop.body): body})
