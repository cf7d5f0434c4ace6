"""Writes rustdoc's types and signatures as text that does not depend on where an item is defined."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from crates import Crate, Crates, Item, Json, Unreadable, tagged


def angled(parts: Iterable[str]) -> str:
    text = ", ".join(parts)
    return f"<{text}>" if text else ""


def outside_name(item: Item) -> str:
    """The name of an item that the workspace does not export. It omits inner modules, because those change."""
    crate, *modules, name = item.definition if len(item.definition) > 1 else ("crate", *item.definition)
    if crate == "alloc" and modules[:1] == ["rcs"]:
        # Newer compilers define `Arc` and `Rc` in this private module.
        modules = ["sync" if modules[1:2] == ["arc"] else "rc"]
    return "::".join(["std", *modules[:1], name] if crate in ("core", "alloc", "std") else [crate, name])


@dataclass(frozen=True)
class Signatures:
    crates: Crates
    names: dict[Item, str]
    # The crate whose numbers the types use.
    crate: Crate
    # The values of `Self`, and of the parameters of a type alias.
    values: dict[str, str] = field(default_factory=dict)

    def type(self, value: Json) -> str:
        kind, inner = tagged(value)
        match kind:
            case "resolved_path":
                return self.path(inner)
            case "generic" | "primitive":
                return self.values.get(inner, str(inner))
            case "tuple":
                return f"({', '.join(map(self.type, inner))}{',' * (len(inner) == 1)})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {self.values.get(inner['len'], inner['len'])}]"
            case "borrowed_ref":
                lifetime = f"{self.values.get(inner['lifetime'], inner['lifetime'])} " if inner["lifetime"] else ""
                return f"&{lifetime}{'mut ' * inner['is_mutable']}{self.type(inner['type'])}"
            case "raw_pointer":
                return f"*{'mut' if inner['is_mutable'] else 'const'} {self.type(inner['type'])}"
            case "impl_trait":
                return f"impl {self.bounds(inner)}"
            case "dyn_trait":
                traits = sorted(self.binder(bound) + self.path(bound["trait"]) for bound in inner["traits"])
                return f"dyn {' + '.join(filter(None, [*traits, inner['lifetime']]))}"
            case "function_pointer":
                return self.binder(inner) + self.function(inner)
            case "qualified_path":
                owner = f"<{self.type(inner['self_type'])} as {self.path(inner['trait'])}>"
                return f"{owner}::{inner['name']}{self.arguments(inner['args'])}"
        raise Unreadable(f"unknown kind of type `{kind}`")

    def path(self, path: Json) -> str:
        item = self.crates.resolve(self.crate, path["id"])
        if item.is_described and item.kind == "type_alias":
            return self.expanded(item, path["args"]["angle_bracketed"]["args"] if path["args"] else [])
        return (self.names.get(item) or outside_name(item)) + self.arguments(path["args"])

    def expanded(self, alias: Item, arguments: list[Json]) -> str:
        inside = replace(self, crate=alias.crate, values={})
        for position, parameter in enumerate(alias.inner["generics"]["params"]):
            inside.values[parameter["name"]] = (
                self.argument(arguments[position])
                if position < len(arguments)
                else inside.type(parameter["kind"]["type"]["default"])
            )
        return inside.type(alias.inner["type"])

    def arguments(self, value: Json) -> str:
        if value is None:
            return ""
        kind, inner = tagged(value)
        if kind == "parenthesized":
            return f"({', '.join(map(self.type, inner['inputs']))}){self.output(inner)}"
        return angled([*map(self.argument, inner["args"]), *map(self.constraint, inner["constraints"])])

    def argument(self, value: Json) -> str:
        kind, inner = tagged(value)
        if kind == "type":
            return self.type(inner)
        text: str = inner if kind == "lifetime" else inner["expr"]
        return self.values.get(text, text)

    def constraint(self, value: Json) -> str:
        kind, inner = tagged(value["binding"])
        demand = f" = {self.argument(inner)}" if kind == "equality" else f": {self.bounds(inner)}"
        return f"{value['name']}{self.arguments(value['args'])}{demand}"

    def bounds(self, values: list[Json]) -> str:
        return " + ".join(sorted(map(self.bound, values)))

    def bound(self, value: Json) -> str:
        kind, inner = tagged(value)
        match kind:
            case "trait_bound":
                return self.binder(inner) + ("?" if inner["modifier"] == "maybe" else "") + self.path(inner["trait"])
            case "outlives":
                return str(inner)
            case "use":
                return f"use<{', '.join(tagged(captured)[1] for captured in inner)}>"
        raise Unreadable(f"unknown kind of bound `{kind}`")

    def binder(self, owner: Json) -> str:
        lifetimes = angled(parameter["name"] for parameter in owner["generic_params"])
        return f"for{lifetimes} " if lifetimes else ""

    def generics(self, owner: Json) -> tuple[str, str]:
        """The parameters of an item, and all their bounds as a `where` clause."""
        parameters: list[str] = []
        bounds: list[str] = []
        for parameter in owner["generics"]["params"]:
            name, (kind, inner) = parameter["name"], tagged(parameter["kind"])
            if kind == "lifetime":
                parameters.append(name)
                bounds += [f"{name}: {other}" for other in inner["outlives"]]
            elif kind == "const":
                default = f" = {inner['default']}" if inner["default"] else ""
                parameters.append(f"const {name}: {self.type(inner['type'])}{default}")
            elif not inner["is_synthetic"]:
                parameters.append(f"{name} = {self.type(inner['default'])}" if inner["default"] else name)
                bounds += [f"{name}: {self.bound(bound)}" for bound in inner["bounds"]]
        for kind, inner in map(tagged, owner["generics"]["where_predicates"]):
            if kind == "lifetime_predicate":
                bounds += [f"{inner['lifetime']}: {other}" for other in inner["outlives"]]
            else:
                bounded = self.binder(inner) + self.type(inner["type"])
                bounds += [f"{bounded}: {self.bound(bound)}" for bound in inner["bounds"]]
        return angled(parameters), f" where {', '.join(sorted(set(bounds)))}" if bounds else ""

    def function(self, function: Json) -> str:
        header, signature = function["header"], function["sig"]
        abi = "" if header["abi"] == "Rust" else f"extern {tagged(header['abi'])[0]} "
        qualifiers = "async " * header["is_async"] + "unsafe " * header["is_unsafe"] + abi
        parameters, bounds = self.generics(function) if "generics" in function else ("", "")
        inputs = [self.receiver(value) if name == "self" else self.type(value) for name, value in signature["inputs"]]
        inputs += ["..."] * signature["is_c_variadic"]
        return f"{qualifiers}fn{parameters}({', '.join(inputs)}){self.output(signature)}{bounds}"

    def receiver(self, value: Json) -> str:
        return replace(self, values={"Self": "self"}).type(value)

    def output(self, signature: Json) -> str:
        return f" -> {self.type(signature['output'])}" if signature["output"] else ""
