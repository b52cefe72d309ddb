# SPDX-License-Identifier: Apache-2.0
"""The part of JSON Schema that values.schema.json uses."""
import re
from typing import Any

TYPES: dict[str, type] = {"string": str, "integer": int, "boolean": bool, "object": dict,
                          "array": list}


def faults(schema: dict[str, Any], value: Any, at: str = "values") -> list[str]:
    """Validates a value, and returns one message per error."""
    out = []
    names = schema.get("type", [])
    kinds = [TYPES[name] for name in ([names] if isinstance(names, str) else names)]
    if kinds and type(value) not in kinds:
        return [f"{at}: must be of type {names}"]
    if "enum" in schema and value not in schema["enum"]:
        out.append(f"{at}: must be one of {schema['enum']}")
    if isinstance(value, str) and not re.search(schema.get("pattern", ""), value):
        out.append(f"{at}: does not match {schema['pattern']}")
    if isinstance(value, int) and not schema.get("minimum", value) <= value <= schema.get(
            "maximum", value):
        out.append(f"{at}: out of range")
    if isinstance(value, list):
        for number, item in enumerate(value):
            out += faults(schema.get("items", {}), item, f"{at}[{number}]")
    if isinstance(value, dict):
        known, more = schema.get("properties", {}), schema.get("additionalProperties", True)
        for key, item in value.items():
            part = known.get(key, more)
            if part is False:
                out.append(f"{at}: unknown key {key}")
            elif isinstance(part, dict):
                out += faults(part, item, f"{at}.{key}")
    return out
