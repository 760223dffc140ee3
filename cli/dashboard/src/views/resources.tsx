// SPDX-License-Identifier: Apache-2.0
// Images, the inventory of data, and the names of secrets and configs. These lists are polled.

import type { ContentInfo, DataInfo, ImageInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { ago, bytes } from "../model/format";
import { Failure, Head, State } from "../parts/basics";
import { type Column, Table } from "../parts/table";

const EVERY_MS = 10_000;
const SIZES_EVERY_MS = 300_000; // nodes walk every file for these

const USE: Column<{ in_use: boolean }> = {
  name: "Status",
  width: 6.5,
  text: ({ in_use }) => (in_use ? "in use" : "unused"),
  cell: (row) => <State of={{ tone: row.in_use ? "good" : "idle", word: USE.text(row) }} />,
};
const SIZE: Column<{ size_bytes: number }> = {
  name: "Size",
  width: 7,
  look: "right wide",
  text: (row) => bytes(row.size_bytes),
  order: (row) => row.size_bytes,
};
const CREATED: Column<{ created_unix_ms: number }> = {
  name: "Created",
  width: 9,
  look: "right muted wide",
  text: (row) => ago(row.created_unix_ms),
  order: (row) => -row.created_unix_ms,
};

const shortName = (name: string) => name.replace(/^docker\.io\/(library\/)?/, "");
const IMAGES: Column<ImageInfo>[] = [
  { name: "Image", text: (i) => i.names.map(shortName).join(", ") || "untagged" },
  USE,
  { name: "Digest", width: 9, look: "mono muted wider", text: (i) => i.digest.replace("sha256:", "").slice(0, 12) },
  { name: "Nodes", look: "wider", text: (i) => i.nodes.join(", ") || "this node" },
  SIZE,
  CREATED,
];

function describeBackup(d: DataInfo): string {
  if (d.backup) return `${d.backup}, ${ago(d.backup_unix_ms)}`;
  if (d.excluded) return "excluded";
  return d.backup_known ? "none" : "unknown";
}

function toneOfData({ state }: DataInfo): "good" | "idle" | "warn" {
  if (state === "in use") return "good";
  return state === "unused" || state === "held" ? "idle" : "warn";
}

const DATA: Column<DataInfo>[] = [
  { name: "Name", text: (d) => d.name },
  {
    name: "Status",
    width: 7.5,
    text: (d) => d.state,
    cell: (d) => <State of={{ tone: toneOfData(d), word: d.state }} />,
  },
  { name: "Kind", width: 7, look: "wider", text: (d) => d.kind },
  { name: "App", look: "wide", text: (d) => d.app },
  { name: "Node", look: "wider", text: (d) => d.node },
  {
    name: "Size",
    width: 7,
    look: "right",
    text: (d) => (d.size_known ? bytes(d.size_bytes) : "unknown"),
    order: (d) => (d.size_known ? d.size_bytes : -1),
  },
  { name: "Copies", look: "wider", text: (d) => d.copies.join(", ") || "none" },
  { name: "Backup", width: 10, look: "wide", text: describeBackup, order: (d) => -d.backup_unix_ms },
];
const SECRETS: Column<ContentInfo>[] = [
  { name: "Name", text: (c) => c.name },
  { name: "Kind", width: 6, text: (c) => c.kind },
  { name: "Used by", look: "wide", text: (c) => c.apps.join(", ") },
  CREATED,
];

interface Props<T> {
  title: string;
  note?: string;
  error?: string;
  rows?: T[];
  columns: Column<T>[];
  keyOf(row: T): string;
}

function Store<T extends object>({ title, note, error, rows, columns, keyOf }: Props<T>) {
  const what = title.toLowerCase();
  return (
    <>
      <Head title={title} note={note} />
      <Failure error={error} old={rows} />
      {rows && <Table what={what} rows={rows} columns={columns} keyOf={keyOf} none={`No ${what}.`} />}
    </>
  );
}

export function Images() {
  const { answer, error } = useAnswer("image-list", {}, EVERY_MS);
  const note = answer?.left_out ? `The list is incomplete: ${answer.left_out}.` : undefined;
  return (
    <Store title="Images" note={note} error={error} rows={answer?.images} columns={IMAGES} keyOf={(i) => i.digest} />
  );
}

const dataKey = (d: DataInfo) => [d.kind, d.node, d.app, d.task, d.name].join(" ");

/** Only the less frequent request has sizes, missing files and the mounts below bind mounts. */
export function Volumes() {
  const { answer, error } = useAnswer("data-list", {}, EVERY_MS);
  const measured = useAnswer("data-list", { sizes: true }, SIZES_EVERY_MS).answer?.entries ?? [];
  const byKey = new Map(measured.map((d) => [dataKey(d), d]));
  const withSize = (d: DataInfo): DataInfo => {
    const { size_known, size_bytes, state } = byKey.get(dataKey(d)) ?? d;
    return { ...d, size_known, size_bytes, state: state === "missing" ? state : d.state };
  };
  const rows = answer?.entries.map(withSize).concat(measured.filter((d) => d.kind === "mount"));
  const note = answer?.omitted
    ? `${answer.omitted} more entries are not shown.`
    : "Volumes, bind mounts and micro-VM disks.";
  return <Store title="Volumes" note={note} error={error} rows={rows} columns={DATA} keyOf={dataKey} />;
}

export function Secrets() {
  const { answer, error } = useAnswer("content-list", {}, EVERY_MS);
  const note = answer?.omitted
    ? `${answer.omitted} more secrets and configs are not shown.`
    : "External secrets and configs. Values are not shown.";
  return (
    <Store
      title="Secrets"
      note={note}
      error={error}
      rows={answer?.contents}
      columns={SECRETS}
      keyOf={(c) => c.kind + c.name}
    />
  );
}
