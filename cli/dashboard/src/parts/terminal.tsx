// SPDX-License-Identifier: Apache-2.0
// Nothing runs until the user presses Open: an external link must not start a command.
import { useEffect, useRef, useState } from "preact/hooks";
import { socketOf } from "../link/api";
import type { Status } from "../model/status";
import { State } from "./basics";

export function Terminal({ task }: { task: string }) {
  const box = useRef<HTMLDivElement>(null);
  const [argv, setArgv] = useState<string[]>();
  const [state, setState] = useState<Status>({ tone: "idle", word: "not connected" });
  useEffect(() => {
    if (!argv) return;
    setState({ tone: "busy", word: "connecting" });
    const opened = import("./shell").then(
      ({ openShell }) => box.current && openShell(box.current, socketOf("exec"), task, argv, setState),
      () => setState({ tone: "bad", word: "cannot load the terminal: reload the page" }),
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
        <input name="program" class="mono" aria-label="Command" defaultValue="sh" required spellcheck={false} />
        <button type="submit" class="button first">
          {argv ? "Reopen" : "Open"}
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
