// SPDX-License-Identifier: Apache-2.0
// The URL fragment (#/apps/shop/logs?service=api). It determines what a view shows, so every view can be linked to.
import { useValue, Value } from "./value";

export interface Place {
  path: string[];
  query: URLSearchParams;
}

function decoded(part: string) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

function placeNow(): Place {
  const [path = "", query] = location.hash.replace(/^#\/?/, "").split("?");
  return { path: path.split("/").filter(Boolean).map(decoded), query: new URLSearchParams(query) };
}

export const place = new Value(placeNow());
addEventListener("hashchange", () => place.set(placeNow()));

export function href(path: string[], query: Record<string, string> = {}) {
  const search = new URLSearchParams(Object.entries(query).filter(([, value]) => value)).toString();
  return `#/${path.map(encodeURIComponent).join("/")}${search && `?${search}`}`;
}

/** Without a step for the back button. */
export function replacePlace(to: string) {
  history.replaceState(null, "", to);
  place.set(placeNow());
}

export function useQuery(name: string): [string, (value: string) => void] {
  const { path, query } = useValue(place);
  return [query.get(name) ?? "", (value) => replacePlace(href(path, { ...Object.fromEntries(query), [name]: value }))];
}
