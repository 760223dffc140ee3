// SPDX-License-Identifier: Apache-2.0
// The variables and files that the cluster stores for an app. Their values never reach the browser.
import { useMemo } from "preact/hooks";
import { call, Refused } from "../link/api";
import type { VariableInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { ago } from "../model/format";
import { type Action, ActionButton } from "../parts/action";
import { Failure } from "../parts/basics";
import { type Column, Table } from "../parts/table";

const EVERY_MS = 2000;
const FILE_MAX = 500_000; // in hex, it fits into a request
const LATER = "Running containers keep their values until the next deployment.";

const set = (app: string): Action => ({
  verb: "Set",
  subject: "a variable",
  app,
  question: `It replaces a variable of the same name. ${LATER}`,
  fields: (
    <>
      <label class="field">
        Name
        <input name="name" required autocomplete="off" spellcheck={false} />
      </label>
      <label class="field">
        Value
        <textarea name="value" rows={3} autocomplete="off" spellcheck={false} />
      </label>
    </>
  ),
  async run(form) {
    const name = String(form.get("name")).trim();
    await call("variable-change", { app, set: [{ name, value: String(form.get("value")) }] });
    return `${name}: saved for the next deployment`;
  },
});

/** The file's bytes, so that the server can tell its encoding. */
async function hexOf(file: File): Promise<string> {
  if (file.size > FILE_MAX) throw new Refused(`${file.name} is larger than ${FILE_MAX / 1000} kB`, 413);
  const bytes = new Uint8Array(await file.arrayBuffer());
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

const importFile = (app: string): Action => ({
  verb: "Import",
  subject: "an env file",
  app,
  question: `It replaces variables of the same names. ${LATER}`,
  fields: (
    <label class="field">
      File
      <input name="file" type="file" required />
    </label>
  ),
  async run(form) {
    const file = await hexOf(form.get("file") as File);
    const { names, warnings } = await call("variable-import", { app, file });
    return [`${names.length} saved for the next deployment`, ...warnings].join("; ");
  },
});

const remove = (app: string, { name, kind }: VariableInfo): Action => ({
  verb: "Remove",
  subject: name,
  app,
  question: LATER,
  danger: true,
  async run() {
    await call("variable-change", { app, remove: [{ name, file: kind === "file" }] });
    return `${name}: removed`;
  },
});

const columnsOf = (app: string): Column<VariableInfo>[] => [
  { name: "Name", look: "mono", text: (v) => v.name },
  { name: "Kind", width: 7, look: "muted", text: (v) => v.kind },
  {
    name: "Changed",
    width: 8,
    look: "right muted wide",
    text: (v) => ago(v.changed_unix_ms),
    order: (v) => -v.changed_unix_ms,
  },
  { name: "Action", width: 7, look: "right", text: () => "", cell: (v) => <ActionButton action={remove(app, v)} /> },
];

export function Variables({ app }: { app: string }) {
  const { answer, error } = useAnswer("variable-list", { app }, EVERY_MS);
  const columns = useMemo(() => columnsOf(app), [app]);
  const keyOf = (v: VariableInfo) => `${v.kind} ${v.name}`;
  return (
    <>
      <Failure error={error} old={answer} />
      {answer && (
        <Table what="variables" rows={answer.variables} columns={columns} keyOf={keyOf} none="No stored variables.">
          <ActionButton action={set(app)} />
          <ActionButton action={importFile(app)} />
        </Table>
      )}
    </>
  );
}
