# SPDX-License-Identifier: Apache-2.0
"""Finds the libraries that the programs of a build use, and their Debian packages. Runs none of the programs."""
import re
import subprocess
from dataclasses import dataclass
from functools import cache, cached_property
from pathlib import Path


class PackagingError(Exception):
    """A problem that is reported without a traceback."""


@dataclass(frozen=True)
class Elf:
    needed: list[str]
    glibc: tuple[int, int]  # the oldest version that can load the file
    calls_dlopen: bool


@cache
def read_elf(path: Path) -> Elf:
    if not path.exists():
        raise PackagingError(f"{path} is not built")
    text = subprocess.check_output(["readelf", "-W", "--dynamic", "--version-info", "--dyn-syms", path], text=True)
    minors = [int(minor) for minor in re.findall(r"Name: GLIBC_2\.(\d+)", text)]
    if "(RELR)" in text and minors:
        minors.append(36)
    return Elf(re.findall(r"\(NEEDED\).*\[(.*)\]", text), (2, max(minors, default=0)), " UND dlopen@" in text)


def library_name(path: Path) -> str:
    return re.sub(r"\.(a|so[.0-9]*)$", "", path.name)


@dataclass(frozen=True, order=True)
class Package:
    name: str
    version: str
    source: str
    source_version: str


class Build:
    """A finished CMake build with the Ninja generator."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        settings = dict(re.findall(r"^(\w+):\w+=(.*)", (directory / "CMakeCache.txt").read_text(), re.M))
        self.tree = Path(settings["CMAKE_HOME_DIRECTORY"])
        self.sysroot = Path(settings.get("CMAKE_SYSROOT", "/"))
        self.library_directory = Path(settings["PROTOBUF_C_STATIC"]).parent
        self.strip = settings["CMAKE_STRIP"]
        rules = re.findall(r"^build (\S*/orlop[-\w]*): C_EXECUTABLE_LINKER(.*(?:\n .*)*)",
                           (directory / "build.ninja").read_text(), re.M)
        self.link_inputs = {directory / path: rule.split() for path, rule in rules if not path.startswith("tests/")}
        self.programs = {path.name: path for path in self.link_inputs}

    def shared_libraries(self, program: Path) -> set[Path]:
        """Includes indirect dependencies, and libraries that the program names for dlopen."""
        pending = list(read_elf(program).needed)
        if read_elf(program).calls_dlopen:
            named = [self.library_directory / name.decode() for name in re.findall(rb"(lib[-\w]+\.so\.\d+)\0", program.read_bytes())]
            present = {library_name(path) for path in named if path.exists()}  # a program may try several versions
            pending += [path.name for path in named if path.exists() or library_name(path) not in present]
        found: set[Path] = set()
        while pending:
            library = self.library_directory / pending.pop()
            if not library.exists():
                raise PackagingError(f"{program.name} needs {library}, which is missing")
            if library not in found:
                found.add(library)
                pending += read_elf(library).needed
        return found

    def static_libraries(self, program: Path) -> set[Path]:
        found = {Path(word) for word in self.link_inputs[program] if word.startswith("/") and word.endswith(".a")}
        return found if read_elf(program).needed else found | {self.library_directory / "libc.a"}

    def own_licenses(self, program: Path) -> set[str]:
        """The licences that all of Orlop's source files in the program offer."""
        inputs = [word for word in self.link_inputs[program] if not word.startswith("/")]
        if any(word.endswith(".a") for word in inputs):
            return {"Apache-2.0"}
        sources = [re.sub(r"CMakeFiles/[^/]*/|\.o$", "", word).replace("__/", "../") for word in inputs if word.endswith(".o")]
        tags = [re.findall(r"SPDX-License-Identifier: (.*)", (self.tree / source).read_text())[0] for source in sources]
        return set.intersection(*(set(tag.split(" OR ")) for tag in tags))

    @cached_property
    def _packages_by_file(self) -> dict[str, Package]:
        database = self.sysroot / "var/lib/dpkg"
        library = re.compile(rf"/lib/{self.library_directory.name}/([^/\n]+)$", re.M)
        result: dict[str, Package] = {}
        for stanza in (database / "status").read_text().strip().split("\n\n"):
            fields = dict(re.findall(r"^(\w+): (.*)", stanza, re.M))
            name, version = fields["Package"], fields.get("Version", "")
            source, _, source_version = fields.get("Source", name).partition(" ")
            package = Package(name, version, source, source_version.strip("()") or version)
            for listing in (database / f"info/{name}.list", database / f"info/{name}:{fields.get('Architecture')}.list"):
                if listing.exists():
                    result.update(dict.fromkeys(library.findall(listing.read_text(errors="replace")), package))
        return result

    def package(self, library: Path) -> Package:
        if library.name not in self._packages_by_file:
            raise PackagingError(f"{library} belongs to no Debian package")
        return self._packages_by_file[library.name]
