// SPDX-License-Identifier: Apache-2.0
// The manual, as tools/manual.mjs has prepared it.
import { type ComponentChild, h } from "preact";
import { useEffect } from "preact/hooks";
import { useRepeated } from "../link/poll";
import { href, useQuery } from "../model/location";
import { Failure } from "../parts/basics";
import { Missing } from "./missing";

type Tree = string | Element;
type Element = [tagAndAttributes: string | { tag: string }, ...children: Tree[]];
interface Page {
  name: string;
  title: string;
  body: Tree[];
}

function textOf(tree: Tree): string {
  if (typeof tree === "string") return tree;
  const [, ...children] = tree;
  return children.map(textOf).join("");
}

const anchorOf = (heading: string) =>
  heading
    .toLowerCase()
    .replace(/[^\w\- ]/g, "")
    .replaceAll(" ", "-");

function drawn(tree: Tree): ComponentChild {
  if (typeof tree === "string") return tree;
  const [head, ...children] = tree;
  const { tag, ...attributes } = typeof head === "string" ? { tag: head } : head;
  const id = /^h\d$/.test(tag) ? `at-${anchorOf(textOf(tree))}` : undefined;
  return h(tag, { ...attributes, id }, children.map(drawn));
}

const load = async (signal: AbortSignal): Promise<Page[]> => (await fetch("manual.json", { signal })).json();

export function Manual({ name }: { name: string }) {
  const { answer: pages, error } = useRepeated("manual", load, Number.POSITIVE_INFINITY, name);
  const [at] = useQuery("at");
  const page = pages?.find((one) => one.name === name);
  useEffect(() => {
    if (page) document.title = `${page.title} · Orlop`;
    scrollTo(0, 0);
    document.getElementById(`at-${at}`)?.scrollIntoView();
  }, [page?.name, at]);
  if (!pages) return <Failure error={error} />;
  if (!page) return <Missing what={`page ${name} in the manual`} />;
  const links = (reference: boolean) =>
    pages
      .filter((one) => one.name.includes("/") === reference)
      .map((one) => (
        <a
          key={one.name}
          href={href(["manual", ...one.name.split("/")])}
          aria-current={one === page ? "page" : undefined}
        >
          {one.title.split(":")[0]}
        </a>
      ));
  return (
    <div class="manual">
      <article>{page.body.map(drawn)}</article>
      <nav aria-label="Pages of the manual">
        <b>Manual</b>
        {links(false)}
        <b>Reference</b>
        {links(true)}
        <b>About</b>
        <a href="licenses.txt">Licences</a>
      </nav>
    </div>
  );
}
