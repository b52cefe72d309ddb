# SPDX-License-Identifier: Apache-2.0
"""Checks of what users read: retired words in pages and program texts, and links to headings."""
import re
from collections.abc import Iterator

# pattern: the word that a reader would search for
RETIRED = {
    r"anew": "again, recreate or restart",
    r"bare hosts?": "standalone host",
    r"charters?": "membership document",
    r"cure[sd]?": "fix",
    r"doors?": "join policy",
    r"folders?": "directory",
    r"knock(?:s|ed|ing)?": "probe",
    r"mend(?:s|ed|ing)?": "fix or repair",
    r"name servers?": "DNS server",
    r"options file": "configuration file",
    r"rehears\w+": "audit mode",
    r"spelt": "written",
    r"super-frames?": "GSO packet",
}
# Released names, such as `trust.door`, stay: in pages they are code, and in programs one word.
CODE_SPAN = re.compile(r"`[^`\n]*`|\]\([^)]*\)")
FORMAT = re.compile(r'\b(FROM|INTO|TABLE)\b|^"weft \w+ \d+"$')  # SQL, and labels of signatures
CPP_TOKEN = re.compile(r"""//[^\n]*|'(?:\\.|[^'\\\n])'|("(?:\\.|[^"\\\n])*")""")


def _sentences(path: str, text: str) -> Iterator[tuple[int, str]]:
    if path.endswith((".cc", ".h")):
        for token in CPP_TOKEN.finditer(text):
            if token[1] and len(token[1].strip('"').split()) > 1 and not FORMAT.search(token[1]):
                yield text.count("\n", 0, token.start()) + 1, token[1]
    else:
        yield from enumerate(text.splitlines(), 1)


def retired_words(path: str, text: str) -> list[str]:
    return [f'{path}:{number}: "{found[0]}": write "{better}"'
            for number, sentence in _sentences(path, text) for pattern, better in RETIRED.items()
            for found in re.finditer(rf"(?<![\w./$-])(?:{pattern})(?![\w:=])",
                                     CODE_SPAN.sub("", sentence), re.IGNORECASE)]


def anchors(page: str) -> set[str]:
    """Of a page's headings, as GitHub makes them."""
    outside_code = re.sub(r"^```.*?^```", "", page, flags=re.MULTILINE | re.DOTALL)
    return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-")
            for title in re.findall(r"^#+ (.*)$", outside_code, re.MULTILINE)}
