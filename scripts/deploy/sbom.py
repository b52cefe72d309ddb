# SPDX-License-Identifier: Apache-2.0
"""A bill of materials in SPDX 2.3 JSON, from what dpkg knows: the packages in an image, and those
that were compiled or linked into our programs."""
import datetime
import hashlib
import re
import subprocess
import urllib.parse

FIELDS = ("Package", "Version", "Architecture", "Maintainer", "Homepage", "Source")
RELEASES = {"libipsec-mb2": 13}  # of the packages that are not from Debian 12
# Trivy skips Debian packages unless the document names their distribution, which it finds by this
# SPDXID. It has no primaryPackagePurpose: SPDX 2.3's text and schema spell that value differently.
SYSTEM = {"SPDXID": "SPDXRef-OperatingSystem-debian", "name": "debian", "versionInfo": "12",
          "downloadLocation": "NOASSERTION", "filesAnalyzed": False}
GCC_RUNTIME, GCC_LICENSE = "gcc-runtime", "GPL-3.0-or-later WITH GCC-exception-3.1"


def installed(names):
    """What dpkg knows of installed packages, a dict of fields for each."""
    pattern = "\\t".join("${%s}" % field for field in FIELDS) + "\\n"
    text = subprocess.run(["dpkg-query", "-W", "-f", pattern, *names], capture_output=True,
                          text=True, check=True).stdout
    return [dict(zip(FIELDS, line.split("\t"))) for line in text.splitlines()]


def of_archive(path):
    """The same of a .deb file, with its checksum."""
    text = subprocess.run(["dpkg-deb", "-f", path, *FIELDS], capture_output=True, text=True,
                          check=True).stdout
    fields = dict(re.findall(r"^([A-Za-z-]+): (.*)$", text, re.MULTILINE))
    with open(path, "rb") as file:
        return {**{field: "" for field in FIELDS}, **fields,
                "sha256": hashlib.sha256(file.read()).hexdigest()}


def _reference(package):
    return "SPDXRef-deb-" + re.sub(r"[^A-Za-z0-9.-]", "-",
                                   f"{package['Package']}-{package['Architecture']}")


def _source(package):
    """Name and version, by which Debian lists vulnerabilities. dpkg omits what is the same."""
    name, _, version = package["Source"].partition(" ")
    return name or package["Package"], version.strip("()") or package["Version"]


def _purl(package):
    version, upstream = (urllib.parse.quote(text, safe="")
                         for text in (package["Version"], "@".join(_source(package))))
    return (f"pkg:deb/debian/{package['Package']}@{version}?arch={package['Architecture']}"
            f"&distro=debian-{RELEASES.get(package['Package'], 12)}&upstream={upstream}")


def _entry(package, shipped=True):
    """An SPDX package. Its licence is in the image, /usr/share/doc/<package>/copyright. Trivy reads
    its source from sourceInfo, and Syft from the purl. Both take one with a purl for installed."""
    out = {"SPDXID": _reference(package), "name": package["Package"],
           "versionInfo": package["Version"],
           "supplier": f"Organization: {package['Maintainer']}",
           "downloadLocation": "NOASSERTION", "filesAnalyzed": False,
           "licenseConcluded": "NOASSERTION", "licenseDeclared": "NOASSERTION",
           "copyrightText": "NOASSERTION",
           "sourceInfo": f"built package from: {' '.join(_source(package))}"}
    if shipped:
        out["externalRefs"] = [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
                                "referenceLocator": _purl(package)}]
    if package["Homepage"]:
        out["homepage"] = package["Homepage"]
    if package.get("sha256"):
        out["checksums"] = [{"algorithm": "SHA256", "checksumValue": package["sha256"]}]
    return out


def document(name, version, contained, inside, built_with, gcc, created):
    """`contained`, `inside` (whose static libraries are in our programs) and `built_with`: packages
    as above. `gcc`: the version of its libraries in our programs. `created`: seconds since 1970.
    """
    ours = {"SPDXID": "SPDXRef-weft", "name": name, "versionInfo": version,
            "supplier": "NOASSERTION", "downloadLocation": "NOASSERTION", "filesAnalyzed": False,
            "licenseConcluded": "Apache-2.0", "licenseDeclared": "Apache-2.0",
            "copyrightText": "NOASSERTION", "primaryPackagePurpose": "CONTAINER"}
    runtime = {**ours, "SPDXID": f"SPDXRef-{GCC_RUNTIME}", "name": GCC_RUNTIME, "versionInfo": gcc,
               "licenseConcluded": GCC_LICENSE, "licenseDeclared": GCC_LICENSE,
               "primaryPackagePurpose": "LIBRARY"}
    known = {_reference(p) for p in contained + inside}
    built_with = [p for p in built_with if _reference(p) not in known]
    entries = [ours, SYSTEM, runtime, *map(_entry, contained + inside),
               *(_entry(p, shipped=False) for p in built_with)]
    digest = hashlib.sha256(repr(entries).encode()).hexdigest()
    links = [("SPDXRef-DOCUMENT", "DESCRIBES", "SPDXRef-weft"),
             ("SPDXRef-weft", "DEPENDS_ON", SYSTEM["SPDXID"]),
             ("SPDXRef-weft", "STATIC_LINK", runtime["SPDXID"])]
    links += [("SPDXRef-weft", "CONTAINS", _reference(p)) for p in contained]
    links += [(SYSTEM["SPDXID"], "CONTAINS", _reference(p)) for p in contained]
    links += [("SPDXRef-weft", "STATIC_LINK", _reference(p)) for p in inside]
    links += [(_reference(p), "BUILD_DEPENDENCY_OF", "SPDXRef-weft") for p in built_with]
    when = datetime.datetime.fromtimestamp(created, datetime.timezone.utc)
    return {"spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT",
            "name": f"{name}-{version}",
            "documentNamespace": f"https://spdx.org/spdxdocs/{name}-{version}-{digest[:32]}",
            "creationInfo": {"created": when.strftime("%Y-%m-%dT%H:%M:%SZ"),
                             "creators": ["Tool: scripts/deploy/image"]},
            "packages": entries,
            "relationships": [{"spdxElementId": one, "relationshipType": kind,
                               "relatedSpdxElement": other} for one, kind, other in links]}
