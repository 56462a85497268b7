"""Lets MkDocs build a site from pages that are written to be read in the source tree."""
import json
import os
import re
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File, InclusionLevel  # type: ignore

TOP = Path(__file__).resolve().parents[2]
DOCS = TOP / "docs"
OUTSIDE = "project/"  # where the site has the files from outside docs/
LINK = re.compile(r"(?<=\]\()[\w./-]+(?=[#)])")
SEARCH_WEIGHTS = {"on-a-cluster.md": 1.2, "cluster": 1.2, "reference": 0.7, "internals": 0.1, "project": 0.1}


def place_in_site(path: Path) -> str:
    path = path.resolve()
    if path.is_relative_to(DOCS):
        return str(path.relative_to(DOCS))
    return OUTSIDE + str(path.relative_to(TOP)).removesuffix(".md") + ".md"


def on_config(config: Any) -> None:
    contents = (DOCS / "index.md").read_text("utf-8").partition("## Contents")[2]
    config.nav = [
        {topic: [{title: place_in_site(DOCS / link)} for title, link in re.findall(r"\[(.*?)\]\((.*?)\)", row)]}
        for topic, row in re.findall(r"^\| (.*?) \| (\[.*)", contents.replace("`", ""), re.M)]


def reachable_files() -> set[Path]:
    found: set[Path] = set()
    waiting = [TOP / "README.md"]
    while waiting:
        path = waiting.pop().resolve()
        if path in found or not path.is_file():
            continue
        found.add(path)
        if path.suffix == ".md":
            waiting += [path.parent / link for link in LINK.findall(path.read_text("utf-8"))]
    return found


def on_files(files: Any, config: Any) -> None:
    """Adds the files outside docs/ to which links lead."""
    for path in sorted(reachable_files()):
        if path.is_relative_to(DOCS):
            continue
        text = path.read_text("utf-8")
        if path.suffix != ".md":
            text = f"---\nsearch: {{exclude: true}}\n---\n# {path.relative_to(TOP)}\n\n```{path.suffix[1:]}\n{text}```"
        files.append(File.generated(config, place_in_site(path), content=text, inclusion=InclusionLevel.NOT_IN_NAV))


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    place = page.file.src_uri
    page.meta.setdefault("search", {"boost": SEARCH_WEIGHTS.get(place.split("/")[0], 1)})
    source = TOP / place.removeprefix(OUTSIDE) if place.startswith(OUTSIDE) else DOCS / place

    def redirected(link: re.Match[str]) -> str:
        target = source.parent / link[0]
        return os.path.relpath(place_in_site(target), Path(place).parent) if target.is_file() else link[0]

    return LINK.sub(redirected, markdown)


def on_page_content(html: str, **_: Any) -> str:
    """In a table, Markdown needs a backslash before a bar. MkDocs keeps it within code."""
    return re.sub(r"<td>.*?</td>", lambda cell: cell[0].replace("\\|", "|"), html)


def on_post_build(config: Any) -> None:
    """The search runs in a worker. A browser starts none from a local file, but does from a string."""
    assets = Path(config.site_dir) / "assets"
    scripts = [DOCS / "site/questions.js", next(assets.glob("javascripts/workers/search.*.js"))]
    worker = json.dumps(";".join(script.read_text("utf-8") for script in scripts))
    start = f"super(URL.createObjectURL(new Blob([{worker}])))"
    (assets / "iframe-worker.js").write_text(f"Worker = class extends Worker {{ constructor() {{ {start} }} }}\n")
