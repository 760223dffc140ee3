// SPDX-License-Identifier: Apache-2.0
// Sign-in with OpenID Connect: the redirect to the provider, and the return from it.
import { replacePlace } from "../model/location";
import { call, Refused } from "./api";

const PENDING = "sign-in";

/** The ticket stays in this tab, so a redirect from another user's sign-in cannot log this browser in. */
export async function redirectToProvider() {
  const { url, ticket } = await call("sign-in-start", {});
  if (!/^https?:\/\//.test(url)) throw new Refused("sign-in is disabled", 0);
  sessionStorage.setItem(PENDING, JSON.stringify({ ticket, hash: location.hash }));
  location.assign(url);
}

/** Returns the session's token, or undefined if the page was not opened by the provider's redirect. */
export async function finishSignIn() {
  const query = new URLSearchParams(location.search);
  if (!query.has("code") && !query.has("error")) return undefined;

  // The code must not stay in the address or the browser's history.
  const pending = JSON.parse(sessionStorage.getItem(PENDING) ?? "null");
  sessionStorage.removeItem(PENDING);
  replacePlace(location.pathname + (pending?.hash || "#/"));

  // This check comes first, because any link can put text into `error_description`.
  if (!pending) throw new Refused("the sign-in was not started in this tab", 0);
  const error = query.get("error_description") || query.get("error");
  if (error) throw new Refused(`the provider responded: ${error.slice(0, 300)}`, 0);
  const request = { ticket: pending.ticket, code: query.get("code") ?? "", state: query.get("state") ?? "" };
  return (await call("sign-in", request)).token;
}
