// SPDX-License-Identifier: Apache-2.0
// Which promotions to offer on an app's page.
import type { SourceInfo } from "../link/messages";

export interface Promotion {
  from_app: string;
  app: string;
}

/** "acme/shop", for both the SSH and the HTTPS URL. */
const repositoryOf = ({ settings }: SourceInfo) =>
  (settings?.url ?? "")
    .replace(/(\.git)?\/*$/, "")
    .split(/[:/]/)
    .slice(-2)
    .join("/");

/**
 * The promotions between APP and the other apps of its repository. Those to a promote-only app come first.
 * After a manual change, the last one is to APP itself, which deploys its variables without undoing a rollback.
 */
export function promotionsOf(app: string, sources: SourceInfo[]): Promotion[] {
  const own = sources.find((source) => source.app === app);
  if (!own) return [];
  const related = sources.filter((source) => source !== own && repositoryOf(source) === repositoryOf(own));
  const pairs = [...related.map((to) => ({ from: own, to })), ...related.map((from) => ({ from, to: own }))];
  const rank = ({ to }: { to: SourceInfo }) => (to.settings?.promote_only ? 0 : 1);
  const toItself = own.state === "changed" ? [{ from: own, to: own }] : [];
  return [...pairs.sort((a, b) => rank(a) - rank(b)), ...toItself]
    .filter(({ from }) => from.app_revision > 0)
    .map(({ from, to }) => ({ from_app: from.app, app: to.app }));
}
