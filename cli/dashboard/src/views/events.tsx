// SPDX-License-Identifier: Apache-2.0
// The event list, newest first.
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Event } from "../link/messages";
import { follow } from "../link/stream";
import { moment } from "../model/format";
import { useQuery } from "../model/location";
import type { Tone } from "../model/status";
import { Choice, Failure, Head, State } from "../parts/basics";
import { type Column, Table } from "../parts/table";

type Row = Event & { key: number };

const EVENTS_MAX = 4096; // as many as the scheduler keeps
const DRAW_MS = 100;
const STEP = /^task\.(created|assigned|preparing|starting|health_starting|draining|stop|stopping|gone|deleted)$/;
const TONES: [RegExp, Tone][] = [
  [/\.(failed|rejected|unhealthy|oom|down|orphaned)$/, "bad"],
  [/\.(restarted|silent|unknown|preempted|missed|skipped|limit|opened)$/, "warn"],
  [/\.(running|healthy|up|completed?|resolved)$/, "good"],
  [/^(app|service)\./, "busy"],
];
const toneOf = (kind: string) => TONES.find(([pattern]) => pattern.test(kind))?.[1] ?? "idle";

const COLUMNS: Column<Row>[] = [
  {
    name: "Time",
    width: 8.5,
    look: "muted wide",
    text: (e) => (e.time_unix_ms ? moment(e.time_unix_ms) : ""),
    order: (e) => e.key,
  },
  {
    name: "Event",
    width: 10.5,
    text: (e) => e.kind,
    cell: (e) => <State of={{ tone: toneOf(e.kind), word: e.kind }} />,
  },
  { name: "Object", look: "quarter", text: (e) => e.name || [e.app, e.service].filter(Boolean).join(" / ") },
  { name: "Details", look: "muted wide", text: (e) => e.text },
];

function useEvents(app: string) {
  const [events, setEvents] = useState<Row[]>([]);
  const [trouble, setTrouble] = useState("");
  useEffect(() => {
    let all: Row[] = [];
    let key = 0;
    let timer = 0;
    const stop = follow(
      "events",
      { app, follow: true },
      {
        opened() {
          all = [];
          setTrouble("");
        },
        data(batch) {
          all = [...batch.events.map((event) => ({ ...event, key: key++ })).reverse(), ...all].slice(0, EVENTS_MAX);
          timer ||= setTimeout(() => {
            timer = 0;
            setEvents(all);
          }, DRAW_MS);
        },
        lost: setTrouble,
      },
    );
    return () => {
      stop();
      clearTimeout(timer);
    };
  }, [app]);
  return { events, trouble };
}

export function EventList({ app }: { app: string }) {
  const { events, trouble } = useEvents(app);
  const [all] = useQuery("steps");
  const rows = useMemo(() => (all ? events : events.filter(({ kind }) => !STEP.test(kind))), [events, all]);
  const options: [string, string][] = [
    ["", "Main events"],
    ["all", "All events"],
  ];
  return (
    <>
      <Failure error={trouble} old={events.length} />
      <Table what="events" rows={rows} columns={COLUMNS} keyOf={({ key }) => String(key)} none="No events yet.">
        <Choice name="steps" label="Event filter" options={options} />
      </Table>
    </>
  );
}

export function Events() {
  return (
    <>
      <Head title="Events" />
      <EventList app="" />
    </>
  );
}
