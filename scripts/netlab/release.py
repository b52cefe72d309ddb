# SPDX-License-Identifier: Apache-2.0
"""Programs of a released version. WEFT_RELEASED names a directory with bin/weaver, or with
bin/weaver.xz, and so on."""
import lzma
import os
import shutil

DIRECTORY = os.environ.get("WEFT_RELEASED", "")


def unpack(name: str, path: str) -> None:
    plain = f"{DIRECTORY}/bin/{name}"
    with open(plain, "rb") if os.path.exists(plain) else lzma.open(f"{plain}.xz") as packed, \
            open(path, "wb") as out:
        shutil.copyfileobj(packed, out)
    os.chmod(path, 0o755)
