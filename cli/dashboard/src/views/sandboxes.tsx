// SPDX-License-Identifier: Apache-2.0
// The sandboxes, and their templates. Both are polled.
import { call } from "../link/api";
import type { SandboxInfo, SandboxTemplateInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { ago, bytes, span } from "../model/format";
import type { Status } from "../model/status";
import { type Action, ActionButton } from "../parts/action";
import { Failure, Head, State } from "../parts/basics";
import { type Column, Table } from "../parts/table";

const EVERY_MS = 3000;

const TONES: Record<string, Status["tone"]> = { running: "good", unavailable: "bad" };
const expiry = (s: SandboxInfo) => (s.app ? `in ${span(Math.max(0, s.deadline_unix_ms - Date.now()))}` : "never");
const metadata = (s: SandboxInfo) =>
  Object.entries(s.settings?.metadata ?? {})
    .map(([key, value]) => `${key}=${value}`)
    .join(", ");

const kill = ({ id }: SandboxInfo): Action => ({
  verb: "Kill",
  subject: `sandbox ${id}`,
  question: "Its processes end, and its files are deleted.",
  danger: true,
  run: () => call("sandbox-remove", { id }).then(() => `Sandbox ${id} was killed.`),
});

const SANDBOXES: Column<SandboxInfo>[] = [
  { name: "Sandbox", look: "mono", text: (s) => s.id },
  {
    name: "Status",
    width: 8,
    text: (s) => s.state,
    cell: (s) => <State of={{ tone: TONES[s.state] ?? "idle", word: s.state }} />,
  },
  { name: "Template", look: "wide", text: (s) => s.template },
  { name: "Node", look: "wider", text: (s) => s.node },
  { name: "Details", look: "muted wide", text: (s) => s.reason || metadata(s) },
  { name: "Expires", width: 8, look: "right muted wide", text: expiry, order: (s) => s.deadline_unix_ms },
  { name: "Action", width: 5.5, look: "right", text: () => "", cell: (s) => <ActionButton action={kill(s)} /> },
];

const TEMPLATES: Column<SandboxTemplateInfo>[] = [
  { name: "Template", text: (t) => t.name || t.id },
  { name: "Image", text: (t) => t.image },
  { name: "CPUs", width: 5, look: "right wide", text: (t) => String(t.cpu_millis / 1000), order: (t) => t.cpu_millis },
  { name: "Memory", width: 7, look: "right wide", text: (t) => bytes(t.memory_bytes), order: (t) => t.memory_bytes },
  { name: "Disk", width: 7, look: "right wider", text: (t) => bytes(t.disk_bytes), order: (t) => t.disk_bytes },
  {
    name: "Created",
    width: 9,
    look: "right muted wide",
    text: (t) => ago(t.created_unix_ms),
    order: (t) => -t.created_unix_ms,
  },
];

export function Sandboxes() {
  const { answer, error } = useAnswer("sandbox-list", {}, EVERY_MS);
  const listed = useAnswer("sandbox-template-list", {}, EVERY_MS);
  const templates = listed.answer?.templates;
  return (
    <>
      <Head title="Sandboxes" />
      <Failure error={error ?? listed.error} old={answer} />
      {answer && (
        <Table what="sandboxes" rows={answer.sandboxes} columns={SANDBOXES} keyOf={(s) => s.id} none="No sandboxes." />
      )}
      <h2>Templates</h2>
      {templates && (
        <Table
          what="templates"
          rows={templates}
          columns={TEMPLATES}
          keyOf={(t) => t.id}
          none="No templates. Create one with orlop sandbox template create."
        />
      )}
    </>
  );
}
