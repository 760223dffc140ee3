// SPDX-License-Identifier: Apache-2.0
// Small components shared by all views.
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { sentence } from "../model/format";
import { useQuery } from "../model/location";
import type { Status } from "../model/status";
import { Icon } from "./icon";

interface Parent {
  children?: ComponentChildren;
}

export function State({ of }: { of: Status }) {
  return <span class={`state ${of.tone}`}>{of.word}</span>;
}

interface HeadProps extends Parent {
  title: string;
  above?: [text: string, href: string][];
  state?: Status;
  note?: string;
}

export function Head({ title, above, state, note, children }: HeadProps) {
  useEffect(() => {
    document.title = `${title} · Orlop`;
  }, [title]);
  return (
    <header class="head">
      <div class="title">
        {above?.map(([text, to]) => (
          <a key={to} class="above" href={to}>
            {text}
          </a>
        ))}
        <h1>{title}</h1>
        {state && <State of={state} />}
        {note && <span class="muted">{note}</span>}
      </div>
      <div class="buttons">{children}</div>
    </header>
  );
}

export function Tabs({ tabs, now }: { tabs: [text: string, href: string][]; now: string }) {
  return (
    <nav class="tabs" aria-label="Sections">
      {tabs.map(([text, to]) => (
        <a key={to} href={to} aria-current={text.toLowerCase() === now ? "page" : undefined}>
          {text}
        </a>
      ))}
    </nav>
  );
}

export function Empty({ children }: Parent) {
  return <div class="empty">{children}</div>;
}

/** OLD: something is still shown below it. */
export function Failure({ error, old }: { error?: string; old?: unknown }) {
  if (!error) return null;
  return (
    <p class="notice warn" role="status">
      {sentence(error)} {old ? "The data shown may be out of date." : ""}
    </p>
  );
}

/** For a list whose response had no room for COUNT more items. */
export function Omitted({ count, what }: { count?: number; what: string }) {
  return count ? <p class="muted">{`${count} ${what} are not shown.`}</p> : null;
}

/** Its words are the place's `q`. */
export function Search({ what }: { what: string }) {
  const [search, setSearch] = useQuery("q");
  return (
    <label class="search">
      <Icon name="search" />
      <input
        type="search"
        aria-label={`Search ${what}`}
        aria-keyshortcuts="/"
        placeholder={`Search ${what}`}
        value={search}
        onInput={(event) => setSearch(event.currentTarget.value)}
      />
      <kbd>/</kbd>
    </label>
  );
}

/** Chooses the place's NAME. */
export function Choice({ name, label, options }: { name: string; label: string; options: [string, string][] }) {
  const [value, setValue] = useQuery(name);
  return (
    <select aria-label={label} value={value} onChange={(event) => setValue(event.currentTarget.value)}>
      {options.map(([key, text]) => (
        <option key={key} value={key}>
          {text}
        </option>
      ))}
    </select>
  );
}

/** A picture of numbers that stand beside it. */
export function Bar({ whole, parts }: { whole: number; parts: [tone: string, n: number][] }) {
  return (
    <span class="bar" aria-hidden="true">
      {parts.map(
        ([tone, n], i) => n > 0 && <i key={i} class={tone} style={{ width: `${(100 * n) / (whole || n)}%` }} />,
      )}
    </span>
  );
}

/** Without those that have no value. */
export function Facts({ facts }: { facts: [string, ComponentChildren][] }) {
  return (
    <dl class="facts">
      {facts
        .filter(([, value]) => value)
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}
