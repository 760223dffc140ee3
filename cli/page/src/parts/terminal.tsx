// SPDX-License-Identifier: Apache-2.0
// Nothing runs until people press Open: a link from elsewhere must not start a program.
import { useEffect, useRef, useState } from "preact/hooks";
import { socketOf } from "../link/api";
import type { Verdict } from "../model/verdict";
import { State } from "./basics";

export function Terminal({ task }: { task: string }) {
  const box = useRef<HTMLDivElement>(null);
  const [argv, setArgv] = useState<string[]>();
  const [state, setState] = useState<Verdict>({ tone: "idle", word: "not open" });
  useEffect(() => {
    if (!argv) return;
    setState({ tone: "busy", word: "connecting" });
    const opened = import("./shell").then(
      ({ openShell }) => box.current && openShell(box.current, socketOf("exec"), task, argv, setState),
      () => setState({ tone: "bad", word: "the terminal could not be loaded: load the page again" }),
    );
    return () => void opened.then((close) => close?.());
  }, [argv]);
  return (
    <>
      <form
        class="tools"
        onSubmit={(event) => {
          event.preventDefault();
          setArgv(String(new FormData(event.currentTarget).get("program")).trim().split(/\s+/));
        }}
      >
        <input name="program" class="mono" aria-label="Program" defaultValue="sh" required spellcheck={false} />
        <button type="submit" class="button first">
          {argv ? "Open again" : "Open"}
        </button>
        <span class="muted wide">Shift+Tab leaves the terminal.</span>
        <span class="total" role="status">
          <State of={state} />
        </span>
      </form>
      <div class="screen">
        <div ref={box} class="shell" />
      </div>
    </>
  );
}
