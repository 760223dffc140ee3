// SPDX-License-Identifier: Apache-2.0
// The cluster's backup, and the snapshots of all apps. Both are polled.
import type { BackupAppStatus, BackupStatus, SnapInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { seesNodes } from "../link/session";
import { ago, bytes, moment } from "../model/format";
import type { Status } from "../model/status";
import { Empty, Facts, Failure, Head, Omitted, State } from "../parts/basics";
import { type Column, Table } from "../parts/table";

const EVERY_MS = 10_000;

const SNAPSHOT_STATES: Record<string, Status> = {
  whole: { tone: "good", word: "complete" },
  partial: { tone: "warn", word: "partial" },
  away: { tone: "warn", word: "unreachable" },
};
const ofSnapshot = (s: SnapInfo): Status => SNAPSHOT_STATES[s.state] ?? { tone: "bad", word: s.state };
const copiesOf = (s: SnapInfo) =>
  [...s.node_copies, ...s.copies, ...s.missing_copies.map((to) => `${to} (missing)`)].join(", ") || "none";

function contentsOf(s: SnapInfo): string {
  if (s.services.length) return `${s.app}: ${s.services.join(", ")}`;
  return s.data_only ? `${s.app} (data only)` : s.app;
}

const SNAPSHOTS: Column<SnapInfo>[] = [
  { name: "Snapshot", look: "quarter", text: (s) => s.name },
  { name: "Status", width: 8, text: (s) => ofSnapshot(s).word, cell: (s) => <State of={ofSnapshot(s)} /> },
  { name: "App", look: "wider", text: contentsOf },
  {
    name: "Copies",
    look: "wide",
    text: copiesOf,
    cell: (s) => (s.missing_copies.length ? <State of={{ tone: "warn", word: copiesOf(s) }} /> : copiesOf(s)),
  },
  { name: "Size", width: 7, look: "right wide", text: (s) => bytes(s.bytes), order: (s) => s.bytes },
  {
    name: "Created",
    width: 9,
    look: "right muted wide",
    text: (s) => ago(s.moment_unix_ms),
    order: (s) => -s.moment_unix_ms,
  },
];

function ofBackup(b: BackupStatus): Status {
  if (b.restoring.length) return { tone: "busy", word: `restoring ${b.restoring.join(", ")}` };
  if (b.running) return { tone: "busy", word: b.running };
  if (b.paused) return { tone: "warn", word: "paused" };
  if (b.error) return { tone: "bad", word: "failed" };
  return b.last_backup ? { tone: "good", word: "succeeded" } : { tone: "warn", word: "no backup yet" };
}

function describeApp(a: BackupAppStatus) {
  const saved = a.time_unix_ms ? `${bytes(a.bytes)}, ${ago(a.time_unix_ms)}` : "no data saved";
  return `${a.app}: ${saved}${a.error && `; ${a.error}`}`;
}

const lines = (texts: string[]) => texts.length > 0 && texts.map((text) => <div key={text}>{text}</div>);

function BackupFacts({ status: b }: { status: BackupStatus }) {
  if (!b.configured)
    return (
      <Empty>
        <p>
          This cluster has no backups. Set them up with <code>orlop backup setup</code>.
        </p>
        <a class="button" href="#/manual/backup">
          Read the manual
        </a>
      </Empty>
    );
  return (
    <div class="card">
      <Facts
        facts={[
          ["Status", <State key="status" of={ofBackup(b)} />],
          ["Error", b.error],
          ["Last success", b.last_backup ? `backup ${b.last_backup}, ${ago(b.last_success_unix_ms)}` : "never"],
          ["Next", b.next_unix_ms > 0 && !b.paused && `${moment(b.next_unix_ms)} (${b.schedule})`],
          ["Repository", b.repository],
          ["Apps", lines(b.apps.map(describeApp))],
          ["Not covered", lines(b.not_covered)],
        ]}
      />
    </div>
  );
}

function ClusterBackup() {
  const { answer, error } = useAnswer("backup-status", {}, EVERY_MS);
  return (
    <>
      <h2>Cluster backup</h2>
      <Failure error={error} old={answer} />
      {answer && <BackupFacts status={answer} />}
    </>
  );
}

export function Backups() {
  const { answer, error } = useAnswer("snapshot-list", {}, EVERY_MS);
  return (
    <>
      <Head title="Backups" />
      {seesNodes() && <ClusterBackup />}
      <h2>Snapshots</h2>
      <Failure error={error} old={answer} />
      <Omitted count={answer?.omitted} what="older snapshots" />
      {answer && (
        <Table
          what="snapshots"
          rows={answer.snapshots}
          columns={SNAPSHOTS}
          keyOf={(s) => s.name}
          none="No snapshots."
        />
      )}
    </>
  );
}
