// SPDX-License-Identifier: Apache-2.0
// Formats numbers and times.
import type { Port } from "../link/messages";

/** Sorts web-9 before web-10. */
export const naturally = (name: string) => name.replace(/\d+/g, (digits) => digits.padStart(12, "0"));

// Without Intl, whose tables a browser would load before the first paint.
export const number = (n: number) => String(n).replace(/\B(?=(\d{3})+$)/g, ",");
export const count = (n: number, thing: string) => `${number(n)} ${thing}${n === 1 ? "" : "s"}`;
export const sentence = (text: string) => text.charAt(0).toUpperCase() + text.slice(1).replace(/([^.])$/, "$1.");

export function bytes(n: number) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const unit = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), units.length - 1);
  const value = n / 1024 ** unit;
  return `${Number(value.toFixed(value < 100 ? 1 : 0))} ${units[unit]}`;
}

/** Of one core, as `orlop stats` has it. */
export const percent = (millis: number) => `${Number((millis / 10).toFixed(2))} %`;

export function span(ms: number) {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 1) return "under a minute";
  if (minutes < 120) return `${minutes} min`;
  return minutes < 48 * 60 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1440)} days`;
}

export function ago(unixMs: number) {
  if (unixMs <= 0) return "";
  return Date.now() - unixMs < 60_000 ? "just now" : `${span(Date.now() - unixMs)} ago`;
}

export const clock = (unixMs: number) => new Date(unixMs).toTimeString().slice(0, 8);

export function moment(unixMs: number) {
  const day = new Date(unixMs).toDateString();
  return day === new Date().toDateString() ? clock(unixMs) : `${day.slice(4, 10)} ${clock(unixMs)}`;
}

export function port(p: Port) {
  const host = p.host_ip.includes(":") ? `[${p.host_ip}]` : p.host_ip;
  return `${p.published ? `${host}:${p.published} → ` : ""}${p.target}${p.protocol === "udp" ? "/udp" : ""}`;
}

/** Whether a text has each word of SEARCH. */
export function matcher(search: string) {
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  return (text: string) => {
    const lower = text.toLowerCase();
    return words.every((word) => lower.includes(word));
  };
}
