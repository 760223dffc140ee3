// SPDX-License-Identifier: Apache-2.0
// Which actions to offer. The scheduler enforces the rights; a wrong result here only shows or hides a button.
import type { Preview, TokenInfo } from "../link/messages";

/** The variables of all previews of an app are stored under this name. */
export const previewVariablesOf = (app: string) => `${app}.previews`;

export const writesAll = (user?: TokenInfo) => user?.role === "admin" || user?.role === "tenant";

export const ownApps = (user?: TokenInfo) => (user?.role === "developer" ? user.apps : []);

/** A developer operates the listed apps, their previews, and the variables of those. */
export function operates(user: TokenInfo | undefined, app: string, previews: Preview[]) {
  const original = previews.find((preview) => preview.app === app)?.original;
  return (
    writesAll(user) || ownApps(user).some((own) => [own, previewVariablesOf(own)].includes(app) || own === original)
  );
}
