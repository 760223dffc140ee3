#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""check_licenses.py BUILD: list the licence of each library of each program. Fails on a conflict or an unknown library."""
import sys
from functools import cache
from pathlib import Path

from components import Build, PackagingError, library_name

COMPATIBLE_WITH_BOTH = {"BSD-2-Clause", "BSD-3-Clause", "LGPL-2.0-or-later", "LGPL-2.1-only", "LGPL-2.1-or-later",
                        "LicenseRef-public-domain", "MIT", "OLDAP-2.8", "Zlib", "bzip2-1.0.6", "curl"}
# For each licence of a program, the licences of the libraries that it may be distributed with.
COMPATIBLE = {
    "Apache-2.0": COMPATIBLE_WITH_BOTH | {"Apache-2.0", "BSD-3-Clause-Attribution", "LGPL-3.0-or-later",
                                          "LGPL-3.0-only WITH LGPL-3.0-linking-exception"},
    "GPL-2.0-only": COMPATIBLE_WITH_BOTH | {"GPL-2.0-only", "GPL-2.0-or-later"},
}


@cache
def license_of(library: Path) -> str:
    for line in Path(__file__).with_name("licenses").read_text().splitlines():
        expression, _, names = line.partition(": ")
        if not line.startswith("#") and library_name(library) in names.split():
            return expression
    raise PackagingError(f"the licence of {library.name} is unknown: add it to deploy/packaging/licenses")


def check(build: Build, program: Path) -> str:
    """Returns the program's part of the listing."""
    libraries = sorted(build.shared_libraries(program) | build.static_libraries(program))
    problems = []
    for own in sorted(build.own_licenses(program)):
        conflicts = [f"{library.name} ({license_of(library)})" for library in libraries
                     if COMPATIBLE.get(own, set()).isdisjoint(license_of(library).split(" OR "))]
        if not conflicts:
            return "\n".join([f"{program.name}: {own}", *(f"  {library.name:24} {license_of(library)}" for library in libraries)])
        problems.append(f"{own} conflicts with {', '.join(conflicts)}")
    raise PackagingError(f"{program.name} cannot be distributed: {'; '.join(problems) or 'its sources share no licence'}")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    build = Build(Path(sys.argv[1]))
    for program in sorted(build.programs.values()):
        print(check(build, program))


if __name__ == "__main__":
    try:
        main()
    except PackagingError as error:
        sys.exit(str(error))
