// SPDX-License-Identifier: Apache-2.0
// Images, volumes, and the names of secrets and configs. These lists are polled.

import type { ContentInfo, ImageInfo, VolumeInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { seesNodes } from "../link/session";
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
const VOLUMES: Column<VolumeInfo>[] = [
  { name: "Volume", text: (v) => v.name },
  USE,
  { name: "App", look: "wide", text: (v) => v.app },
  { name: "Node", look: "wider", text: (v) => v.node || "this node" },
  CREATED,
];
type SizedVolume = VolumeInfo & { measured?: number };
const SIZED_VOLUMES: Column<SizedVolume>[] = [
  ...VOLUMES.slice(0, -1),
  {
    name: "Size",
    width: 7,
    look: "right",
    text: (v) => (v.measured === undefined ? "unknown" : bytes(v.measured)),
    order: (v) => v.measured ?? -1,
  },
  CREATED,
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
  return <Store title="Images" error={error} rows={answer?.images} columns={IMAGES} keyOf={(i) => i.digest} />;
}

const volumeKey = (v: VolumeInfo) => `${v.node}/${v.name}`;

/** Nodes measure neither a tenant's volumes nor those with driver options, which have no path. */
export function Volumes() {
  const { answer, error } = useAnswer("volume-list", {}, EVERY_MS);
  const sized = useAnswer("volume-list", { sizes: seesNodes() }, SIZES_EVERY_MS).answer;
  const sizes = new Map(sized?.volumes.filter((v) => v.path).map((v) => [volumeKey(v), v.size_bytes]));
  const rows = answer?.volumes.map((v): SizedVolume => ({ ...v, measured: sizes.get(volumeKey(v)) }));
  return (
    <Store
      title="Volumes"
      error={error}
      rows={rows}
      columns={seesNodes() ? SIZED_VOLUMES : VOLUMES}
      keyOf={volumeKey}
    />
  );
}

export function Secrets() {
  const { answer, error } = useAnswer("content-list", {}, EVERY_MS);
  const note = "External secrets and configs. Values are not shown.";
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
