// SPDX-License-Identifier: Apache-2.0
// The apps that are deployed from Git.
import type { SourceInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { ago } from "../model/format";
import { commitText } from "../model/history";
import { href } from "../model/location";
import { ofSource } from "../model/status";
import { ActionButton } from "../parts/action";
import { Failure, Head, Omitted, State } from "../parts/basics";
import { addSource } from "../parts/sourceform";
import { type Column, Table } from "../parts/table";

const COLUMNS: Column<SourceInfo>[] = [
  { name: "App", text: (s) => s.app, cell: (s) => <a href={href(["sources", s.app])}>{s.app}</a> },
  { name: "Status", width: 10, text: (s) => s.state, cell: (s) => <State of={ofSource(s.state)} /> },
  { name: "Repository", look: "mono wider", text: (s) => s.settings?.url ?? "" },
  { name: "Serving commit", look: "wide", text: (s) => commitText(s.deployed) },
  {
    name: "Checked",
    width: 8,
    look: "right muted wide",
    text: (s) => ago(s.checked_unix_ms),
    order: (s) => -s.checked_unix_ms,
  },
];

export function Sources() {
  const { answer, error } = useAnswer("source-list", {}, 3000);
  const none = "No app is deployed from Git.";
  return (
    <>
      <Head title="Sources">
        <ActionButton action={addSource()} first />
      </Head>
      <Failure error={error} old={answer} />
      <Omitted count={answer?.omitted} what="more sources" />
      {answer && <Table what="sources" rows={answer.sources} columns={COLUMNS} keyOf={(s) => s.app} none={none} />}
    </>
  );
}
