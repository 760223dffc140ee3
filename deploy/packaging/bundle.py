#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""bundle.py BUILD PREFIX NAME VERSION ARCH: make the programs that are installed in PREFIX relocatable.

Strips them, copies their libraries to lib/orlop, and writes licence notices and an SBOM to share/doc/orlop.
Prints the glibc version that the result needs, and a package revision.
"""
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import time
import uuid
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

from check_licenses import check, license_of
from components import Build, PackagingError, read_elf


@dataclass(frozen=True)
class Component:
    name: str
    version: str
    license: str
    purl: str
    source: str
    notice: str


def relocate(build: Build, prefix: Path, installed: Path) -> set[Path]:
    """Returns the shared libraries that must be bundled for the program."""
    # libnftables must match the host's `nft`: each crashes on sets that a newer version has written.
    shared = set() if installed.name == "orlop-nft" else build.shared_libraries(installed)
    bundled = {library for library in shared if build.package(library).source not in ("glibc", "libxcrypt")}
    subprocess.run([build.strip, "--remove-section=.comment", installed], check=True)
    if bundled:  # unlike DT_RUNPATH, DT_RPATH also applies to indirect dependencies, so the libraries stay unmodified
        path = os.path.relpath(prefix / "lib/orlop", installed.parent)
        subprocess.run(["patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/{path}", installed], check=True)
    return bundled


def debian_components(build: Build, libraries: set[Path], arch: str) -> list[Component]:
    packages = {build.package(library): license_of(library) for library in sorted(libraries)}
    return [Component(package.name, package.version, expression,
                      f"pkg:deb/debian/{quote(package.name)}@{quote(package.version)}?arch={arch}",
                      f"Debian source package {package.source}={package.source_version}",
                      (build.sysroot / "usr/share/doc" / package.name / "copyright").read_text())
            for package, expression in sorted(packages.items())]


def dashboard_components(build: Build, prefix: Path) -> list[Component]:
    notices = prefix / "libexec/orlop/www/licenses.txt"
    if not notices.exists():
        return []
    parts = re.split(r"^== (\S+)\n", notices.read_text(), flags=re.M)
    result = []
    for name, notice in zip(parts[1::2], parts[2::2]):
        package = json.loads((build.directory / "cli/dashboard/node_modules" / name / "package.json").read_text())
        version = package["version"]
        result.append(Component(name, version, package["license"], f"pkg:npm/{quote(name)}@{version}",
                                f"npm package {name}@{version}", notice))
    return result


def notices_text(components: list[Component]) -> str:
    text = ("Orlop includes the following software. In a published release, orlop-VERSION-sources.tar has the source code of\n"
            "Orlop and of the LGPL libraries. You may replace the libraries in lib/orlop, and relink the programs.\n")
    for component in components:
        text += f"\n==== {component.name} {component.version}: {component.license}\n{component.source}\n\n{component.notice.strip()}\n"
    # Debian's notices refer to these files, which other distributions do not have.
    for path in sorted(Path("/usr/share/common-licenses").iterdir()):
        if str(path) in text:
            text += f"\n==== {path}\n\n{path.read_text()}"
    return text


def sbom(name: str, version: str, digest: str, components: list[Component]) -> dict[str, object]:
    unknown = {"downloadLocation": "NOASSERTION", "filesAnalyzed": False}
    packages = [{"SPDXID": "SPDXRef-orlop", "name": name, "versionInfo": version, "licenseDeclared": "Apache-2.0", **unknown}]
    relationships = [{"spdxElementId": "SPDXRef-DOCUMENT", "relationshipType": "DESCRIBES", "relatedSpdxElement": "SPDXRef-orlop"}]
    for component in components:
        identifier = "SPDXRef-" + re.sub(r"[^A-Za-z0-9.]", "-", component.name)
        reference = {"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": component.purl}
        packages.append({"SPDXID": identifier, "name": component.name, "versionInfo": component.version, **unknown,
                         "licenseDeclared": component.license, "sourceInfo": component.source, "externalRefs": [reference]})
        relationships.append({"spdxElementId": "SPDXRef-orlop", "relationshipType": "CONTAINS", "relatedSpdxElement": identifier})
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(int(os.environ["SOURCE_DATE_EPOCH"])))
    return {
        "spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT", "name": f"{name}-{version}",
        "documentNamespace": uuid.uuid5(uuid.NAMESPACE_OID, digest).urn,
        "creationInfo": {"created": created, "creators": [f"Tool: orlop-package-{version}"]},
        "hasExtractedLicensingInfos": [{"licenseId": "LicenseRef-public-domain", "name": "Public domain",
                                        "extractedText": "The authors have put this software into the public domain."}],
        "packages": packages, "relationships": relationships,
    }


def package_revision(libraries: set[Path]) -> str:
    """Reproducible, and higher after an update of any library: Debian gives a package's files the date of its changelog.

    The first part is the newest date. The second adds up all of them, because Debian can publish an update after a newer one.
    """
    year_2020 = 1577836800
    dates = [int(os.environ["SOURCE_DATE_EPOCH"]), *(int(library.stat().st_mtime) for library in libraries)]
    minutes = sum(max(date - year_2020, 0) // 60 for date in dates)
    return time.strftime("%Y%m%d", time.gmtime(max(dates))) + f".{minutes}"


def main() -> None:
    if len(sys.argv) != 6:
        sys.exit(__doc__)
    build, prefix = Build(Path(sys.argv[1])), Path(sys.argv[2])
    name, version, arch = sys.argv[3:]
    programs = {prefix / "bin/orlop": name, **{path: path.name for path in prefix.glob("libexec/orlop/orlop-*")}}
    shared: set[Path] = set()
    static: set[Path] = set()
    for installed, target in programs.items():
        check(build, build.programs[target])
        shared |= relocate(build, prefix, installed)
        static |= build.static_libraries(build.programs[target])
    (prefix / "lib/orlop").mkdir(parents=True)
    for library in shared:
        shutil.copyfile(library, prefix / "lib/orlop" / library.name)

    files = [*sorted(programs), *sorted(shared)]
    digest = hashlib.sha256(b"".join(path.read_bytes() for path in files)).hexdigest()
    components = debian_components(build, shared | static, arch) + dashboard_components(build, prefix)
    (prefix / "share/doc/orlop/NOTICES").write_text(notices_text(components))
    (prefix / "share/doc/orlop/sbom.spdx.json").write_text(json.dumps(sbom(name, version, digest, components), indent=1) + "\n")
    print("%d.%d" % max(read_elf(path).glibc for path in files), package_revision(shared | static))


if __name__ == "__main__":
    try:
        main()
    except PackagingError as error:
        sys.exit(str(error))
