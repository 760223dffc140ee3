// SPDX-License-Identifier: Apache-2.0
// The audit log, newest first.
import { useMemo } from "preact/hooks";
import type { AuditRecord } from "../link/messages";
import { useAnswer } from "../link/poll";
import { moment } from "../model/format";
import { Failure, Head, Omitted } from "../parts/basics";
import { type Column, Table } from "../parts/table";

type Row = AuditRecord & { key: number };

const COLUMNS: Column<Row>[] = [
  { name: "Time", width: 8.5, look: "muted wide", text: (r) => moment(r.time_unix_ms), order: (r) => r.key },
  { name: "User", text: (r) => r.user },
  { name: "Action", text: (r) => r.action },
  { name: "Target", look: "quarter", text: (r) => `${r.tenant && `tenant=${r.tenant} `}${r.target}` },
  { name: "Credential", look: "muted wider", text: (r) => r.credential },
  { name: "Result", width: 6, look: "muted wide", text: (r) => r.result },
];

export function Audit() {
  const { answer, error } = useAnswer("audit-list", {}, 10_000);
  const rows = useMemo(() => answer?.records.map((record, key) => ({ ...record, key })).reverse(), [answer]);
  return (
    <>
      <Head title="Audit log" />
      <Failure error={error} old={answer} />
      <Omitted count={answer?.omitted} what="older records" />
      {rows && <Table what="records" rows={rows} columns={COLUMNS} keyOf={(r) => String(r.key)} none="No records." />}
    </>
  );
}
