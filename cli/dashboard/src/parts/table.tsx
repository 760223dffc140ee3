// SPDX-License-Identifier: Apache-2.0
// A searchable, sortable table. Long tables render only the rows near the viewport.
import type { ComponentChildren, RefObject } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { matcher, naturally, number } from "../model/format";
import { useQuery } from "../model/location";
import { Empty, Search } from "./basics";

export interface Column<T> {
  name: string;
  /** What is searched, and shown unless there is a `cell`. */
  text(row: T): string;
  cell?(row: T): ComponentChildren;
  /** What it is sorted by, in place of its text. */
  order?(row: T): number;
  /** In rem; without one it shares what is left. */
  width?: number;
  /** "wide": left out on a phone; "wider": on a tablet too; "quarter" of the width; "right", "mono", "muted". */
  look?: string;
}

interface Props<T> {
  what: string;
  rows: T[];
  /** The same array each time, or all is sorted again. */
  columns: Column<T>[];
  keyOf(row: T): string;
  none: ComponentChildren;
  /** Beside the search. */
  children?: ComponentChildren;
}

const WHOLE_MAX = 100; // so many are all there, for the browser's own search and for screen readers
const SPARE = 12;
const ROW_REM = 2.5; // as in table.css

function useWindow(body: RefObject<HTMLElement | null>, rows: number) {
  const [[first, shown, height], setSeen] = useState<[number, number, number]>([0, 30, 40]);
  useLayoutEffect(() => {
    if (rows <= WHOLE_MAX) return;
    function measure() {
      const row = ROW_REM * Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
      const top = body.current?.getBoundingClientRect().top ?? 0;
      setSeen([Math.floor(-top / row), Math.ceil(innerHeight / row), row]);
    }
    measure();
    const over = new AbortController();
    for (const kind of ["scroll", "resize"]) addEventListener(kind, measure, { signal: over.signal });
    return () => over.abort();
  }, [rows]);
  if (rows <= WHOLE_MAX) return { from: 0, to: rows, height };
  const from = Math.max(0, Math.min(first, rows - shown) - SPARE);
  return { from, to: Math.min(rows, from + shown + 2 * SPARE), height };
}

// A row that changes is another object, so each key that is typed need not ask all columns again.
const words = new WeakMap<object, string>();

function wordsOf<T extends object>(row: T, columns: Column<T>[]) {
  if (!words.has(row)) words.set(row, columns.map((column) => column.text(row)).join(" "));
  return words.get(row) ?? "";
}

function arranged<T extends object>(rows: T[], columns: Column<T>[], search: string, sort: string) {
  const matches = matcher(search);
  const found = search ? rows.filter((row) => matches(wordsOf(row, columns))) : rows;
  const by = columns.find(({ name }) => name === sort.replace(/^-/, ""));
  if (!by) return found;
  const sign = sort.startsWith("-") ? -1 : 1;
  return found
    .map((row) => ({ row, key: by.order?.(row) ?? naturally(by.text(row)) }))
    .sort((a, b) => sign * (Number(a.key > b.key) - Number(a.key < b.key)))
    .map(({ row }) => row);
}

function Header<T>({ column: { name, width, look } }: { column: Column<T> }) {
  const [sort, setSort] = useQuery("sort");
  const direction = sort === name ? "ascending" : sort === `-${name}` ? "descending" : undefined;
  return (
    <th scope="col" class={look} style={{ width: width && `${width}rem` }} aria-sort={direction}>
      <button type="button" onClick={() => setSort(sort === name ? `-${name}` : direction ? "" : name)}>
        {name}
      </button>
    </th>
  );
}

export function Table<T extends object>({ what, rows, columns, keyOf, none, children }: Props<T>) {
  const [search] = useQuery("q");
  const [sort] = useQuery("sort");
  const list = useMemo(() => arranged(rows, columns, search, sort), [rows, columns, search, sort]);
  const body = useRef<HTMLTableSectionElement>(null);
  const { from, to, height } = useWindow(body, list.length);
  return (
    <>
      <div class="tools">
        <Search what={what} />
        {children}
        <span class="muted total" role={search ? "status" : undefined}>
          {search ? `${number(list.length)} of ${number(rows.length)}` : `${number(rows.length)} total`}
        </span>
      </div>
      <div class="card list">
        <table aria-label={what} aria-rowcount={list.length + 1} hidden={!list.length}>
          <thead>
            <tr aria-rowindex={1}>
              {columns.map((column) => (
                <Header key={column.name} column={column} />
              ))}
            </tr>
          </thead>
          <tbody ref={body} style={{ "--above": `${from * height}px`, "--below": `${(list.length - to) * height}px` }}>
            {list.slice(from, to).map((row, i) => (
              <tr key={keyOf(row)} aria-rowindex={from + i + 2}>
                {columns.map(({ name, look, text, cell }) => (
                  <td key={name} class={look} title={text(row).length > 24 ? text(row) : undefined}>
                    {(cell ?? text)(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
        {!list.length && <Empty>{rows.length ? "Nothing matches this search." : none}</Empty>}
      </div>
    </>
  );
}
