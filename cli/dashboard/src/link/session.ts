// SPDX-License-Identifier: Apache-2.0
// The login session. The token is not a cookie, which prevents cross-site request forgery.
import { operates, ownApps, writesAll } from "../model/rights";
import { Value } from "../model/value";
import type { Preview, TokenInfo } from "./messages";

export const token = new Value(localStorage.getItem("token") ?? "");
export const me = new Value<TokenInfo | undefined>(undefined);
/** All previews, because the rights to a preview are those to its original app. */
export const previews = new Value<Preview[]>([]);
/** Why the page asks for a token. */
export const refusal = new Value("");
/** The tenant whom an administrator acts for, in this tab. */
export const actsFor = sessionStorage.getItem("tenant") ?? "";

export function signIn(given: string) {
  localStorage.setItem("token", given);
  refusal.set("");
  me.set(undefined);
  token.set(given);
}

export function signOut(why: string) {
  // Another tab may have logged in since.
  if (localStorage.getItem("token") === token.get()) localStorage.removeItem("token");
  refusal.set(why);
  me.set(undefined);
  token.set("");
}

export function actFor(tenant: string, page = "#/") {
  sessionStorage.setItem("tenant", tenant);
  location.hash = page;
  location.reload();
}

export const isAdmin = () => me.get()?.role === "admin";
export const mayWrite = () => writesAll(me.get());
export const mayOperate = (app: string) => operates(me.get(), app, previews.get());
export const mayDeploy = () => mayWrite() || ownApps(me.get()).length > 0;
/** Nodes and images are no tenant's. */
export const seesNodes = () => !actsFor && !me.get()?.tenant;
