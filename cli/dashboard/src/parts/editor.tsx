// SPDX-License-Identifier: Apache-2.0
// An editor with line numbers and inline errors: a textarea laid over an annotated copy in the same font.
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Issue } from "../link/api";

interface Props {
  name: string;
  text: string;
  issues: Issue[];
  /** The cursor goes there. */
  at?: Issue;
  onInput(text: string): void;
}

const EXAMPLE = `Drop a Compose file or its directory here, or paste:

name: hello
services:
  web:
    image: nginx
    ports: ["8080:80"]`;

function Line({ text, issue }: { text: string; issue?: Issue }) {
  if (!issue) return <div>{text}</div>;
  const from = Math.max(issue.column - 1, 0);
  const word = text.slice(from).match(/^[^\s:]*/)?.[0] ?? "";
  return (
    <div class={issue.warning ? "warn" : "bad"}>
      {text.slice(0, from)}
      <mark>{word}</mark>
      {text.slice(from + word.length)}
      <em>{issue.text}</em>
    </div>
  );
}

export function Editor({ name, text, issues, at, onInput }: Props) {
  const field = useRef<HTMLTextAreaElement>(null);
  const lines = text.split(/\r?\n/);
  useLayoutEffect(() => {
    if (!at?.line || !field.current) return;
    const offset = lines.slice(0, at.line - 1).reduce((sum, line) => sum + line.length + 1, Math.max(at.column - 1, 0));
    field.current.focus({ preventScroll: true });
    field.current.setSelectionRange(offset, offset);
    field.current.previousElementSibling?.children[at.line - 1]?.scrollIntoView({ block: "nearest" });
  }, [at]);
  return (
    <div class="editor">
      <div>
        <div class="copy" aria-hidden="true">
          {lines.map((line, i) => (
            <Line key={i} text={line} issue={issues.find((issue) => issue.line === i + 1)} />
          ))}
        </div>
        <textarea
          ref={field}
          aria-label={`Text of ${name}`}
          aria-invalid={issues.some(({ warning }) => !warning)}
          placeholder={EXAMPLE}
          wrap="off"
          spellcheck={false}
          autocapitalize="off"
          value={text}
          onInput={(event) => onInput(event.currentTarget.value)}
        />
      </div>
    </div>
  );
}
