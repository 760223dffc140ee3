// SPDX-License-Identifier: Apache-2.0
// The retained runs of an app's scheduled jobs.
import type { JobInfo, JobRun } from "../link/messages";
import { useAnswer } from "../link/poll";
import { count, moment, span } from "../model/format";
import { href } from "../model/location";
import type { Tone } from "../model/status";
import { Failure, State } from "../parts/basics";
import { type Column, Table } from "../parts/table";

type Run = JobRun & { app: string };

const TONES: Record<string, Tone> = { completed: "good", failed: "bad", running: "busy", stopped: "idle" };
const elapsed = (run: Run) => (run.started_unix_ms && run.ended_unix_ms ? run.ended_unix_ms - run.started_unix_ms : -1);
const duration = (ms: number) => (ms < 0 ? "" : ms < 120_000 ? `${(ms / 1000).toFixed(1)} s` : span(ms));

const COLUMNS: Column<Run>[] = [
  {
    name: "Run",
    text: (run) => run.name,
    cell: (run) => <a href={href(["apps", run.app, "logs"], { service: run.name })}>{run.name}</a>,
  },
  {
    name: "Status",
    width: 8,
    text: (run) => run.state,
    cell: (run) => <State of={{ tone: TONES[run.state] ?? "warn", word: run.state }} />,
  },
  { name: "Detail", look: "wide", text: (run) => run.detail },
  { name: "Trigger", width: 6, look: "wider", text: (run) => (run.for_unix_ms ? "schedule" : "manual") },
  { name: "Node", width: 8, look: "wider", text: (run) => run.node },
  {
    name: "Started",
    width: 9,
    look: "right muted wide",
    text: (run) => (run.started_unix_ms ? moment(run.started_unix_ms) : ""),
    order: (run) => -run.started_unix_ms,
  },
  { name: "Duration", width: 6, look: "right muted wide", text: (run) => duration(elapsed(run)), order: elapsed },
];

function summary({ stopped, next_unix_ms, skipped, skipped_why }: JobInfo) {
  const next = next_unix_ms ? `next run ${moment(next_unix_ms)}` : "no run planned";
  return `${stopped ? "stopped" : next}${skipped ? `; ${count(skipped, "run")} skipped (${skipped_why})` : ""}`;
}

export function Jobs({ app }: { app: string }) {
  const { answer, error } = useAnswer("job-list", { app }, 3000);
  const runs = answer?.jobs.flatMap((job) => job.runs.map((run) => ({ ...run, app })));
  return (
    <>
      <Failure error={error} old={answer} />
      {answer?.jobs.map((job) => (
        <p key={job.service}>
          <b>{job.service}</b> <code>{job.schedule}</code> <span class="muted">{summary(job)}</span>
        </p>
      ))}
      {runs && (
        <Table what="job runs" rows={runs} columns={COLUMNS} keyOf={(run) => run.name} none="No job has run yet." />
      )}
    </>
  );
}
