# SPDX-License-Identifier: Apache-2.0
"""MkDocs hooks: take the navigation from index.md, and adapt the manual's GitHub Markdown to Python-Markdown."""
import re
from pathlib import Path
from typing import Any

Navigation = list[dict[str, Any]]

PAGE_LINK = re.compile(r"\[([^\]]+)\]\(([\w/-]+\.md)\)")
FENCED_BLOCK = re.compile(r"(^```.*?^```$)", re.M | re.S)
LIST_ITEM = re.compile(r"(-|1\.) ")


def navigation(index: str) -> Navigation:
    """Each `##` heading is a section. Its links from the line "Reference:" on form a subsection."""
    sections: Navigation = [{"Contents": "index.md"}]
    for section in re.split(r"^## ", index, flags=re.M)[1:]:
        title, _, body = section.partition("\n")
        guides, _, reference = body.partition("\nReference:")
        entries: Navigation = [{label: page} for label, page in PAGE_LINK.findall(guides)]
        if reference:
            entries.append({"Reference": reference_entries(reference)})
        sections.append({title: entries})
    return sections


def reference_entries(text: str) -> Navigation:
    """A list item such as "- Routes: [proxy](...), [options](...)" is a group."""
    entries: Navigation = []
    for line in text.splitlines():
        pages = [{label[0].upper() + label[1:]: page} for label, page in PAGE_LINK.findall(line)]
        group = re.match(r"- ([^\[:]+):", line)
        entries += [{group[1]: pages}] if group else pages
    return entries


def adapt_prose(text: str) -> str:
    lines: list[str] = []
    in_list = False
    for line in text.split("\n"):
        # Python-Markdown starts a list only after an empty line.
        if LIST_ITEM.match(line) and not in_list:
            lines.append("")
        in_list = bool(line) and (in_list or bool(LIST_ITEM.match(line)))

        # In a table, GitHub needs `\|` even within code, where Python-Markdown would show the backslash.
        if line.startswith("|"):
            line = re.sub(r"`[^`]*`", lambda code: code[0].replace("\\|", "|"), line)
        lines.append(line)
    return "\n".join(lines)


def on_config(config: dict[str, Any]) -> None:
    config["nav"] = navigation(Path(config["docs_dir"], "index.md").read_text())


def on_page_markdown(markdown: str, **_: Any) -> str:
    return "".join(part if part.startswith("```") else adapt_prose(part) for part in FENCED_BLOCK.split(markdown))
