// SPDX-License-Identifier: Apache-2.0
// Request/response calls to the HTTP API. messages.d.ts is generated from the .proto files for the type check.
import type * as M from "./messages";
import { actsFor, signOut, token } from "./session";

export type Issue = M.DeployIssue;

interface Methods {
  login: [M.LoginRequest, M.TokenAnswer];
  logout: [M.Empty, M.Empty];
  "sign-in-start": [M.SignInStartRequest, M.SignInStart];
  "sign-in": [M.SignInRequest, M.TokenAnswer];
  "context-invite": [M.Empty, M.ContextInvitation];
  whoami: [M.Empty, M.TokenInfo];
  deploy: [M.DeployRequest, M.DeployAnswer];
  rollback: [M.RollbackRequest, M.RollbackAnswer];
  why: [M.WhyRequest, M.WhyAnswer];
  "app-diff": [M.AppDiffRequest, M.AppDiff];
  "app-history": [M.AppHistoryRequest, M.AppHistory];
  "app-life": [M.AppLifeRequest, M.AppLifeAnswer];
  "app-remove": [M.AppRemoveRequest, M.WriteAnswer];
  "app-rollback-plan": [M.AppRollbackRequest, M.AppRollbackPlan];
  "app-scale": [M.AppScaleRequest, M.WriteAnswer];
  "app-status": [M.AppStatusRequest, M.AppStatusAnswer];
  "audit-list": [M.AuditListRequest, M.AuditList];
  "backup-status": [M.Empty, M.BackupStatus];
  "sandbox-list": [M.SandboxRequest, M.SandboxInfoList];
  "sandbox-remove": [M.SandboxRequest, M.Empty];
  "sandbox-template-list": [M.SandboxTemplateRequest, M.SandboxTemplateList];
  "data-list": [M.DataListRequest, M.DataList];
  "canary-decide": [M.CanaryDecideRequest, M.WriteAnswer];
  "canary-list": [M.CanaryListRequest, M.CanaryList];
  "content-list": [M.ContentListRequest, M.ContentListAnswer];
  "image-list": [M.Empty, M.ImageListAnswer];
  "job-list": [M.JobListRequest, M.JobListAnswer];
  "job-run": [M.JobRunRequest, M.JobRunAnswer];
  "node-mode": [M.NodeModeRequest, M.WriteAnswer];
  "preview-close": [M.PreviewRequest, M.WriteAnswer];
  "preview-configure": [M.PreviewConfigureRequest, M.WriteAnswer];
  "preview-list": [M.PreviewListRequest, M.PreviewList];
  "route-list": [M.RouteListRequest, M.RouteListAnswer];
  "route-stats": [M.RouteStatsRequest, M.RouteStatsList];
  "snapshot-list": [M.SnapListRequest, M.SnapListAnswer];
  "source-add": [M.SourceAddRequest, M.WriteAnswer];
  "source-change": [M.SourceChangeRequest, M.WriteAnswer];
  "source-key": [M.SourceKeyRequest, M.SourceKey];
  "source-list": [M.SourceListRequest, M.SourceList];
  "source-logs": [M.SourceListRequest, M.SourceRuns];
  "source-promote": [M.SourcePromoteRequest, M.WriteAnswer];
  "source-promote-plan": [M.SourcePromoteRequest, M.PromotionPlan];
  "source-sync": [M.SourceSyncRequest, M.SourceInfo];
  "task-inspect": [M.TaskInspectRequest, M.TaskInspectAnswer];
  "tenant-list": [M.TenantListRequest, M.TenantListAnswer];
  "usage-history": [M.UsageHistoryRequest, M.UsageHistoryAnswer];
  "user-list": [M.Empty, M.UserList];
  "user-revoke": [M.UserRevokeRequest, M.UserRevocation];
  "variable-change": [M.VariableChangeRequest, M.WriteAnswer];
  "variable-import": [M.VariableImportRequest, M.VariableImportAnswer];
  "variable-list": [M.VariableRequest, M.VariableList];
}

export type Method = keyof Methods;
/** A request may omit any field, also in nested messages. */
type Optional<T> = { [F in keyof T]?: T[F] extends object | undefined ? Optional<NonNullable<T[F]>> : T[F] };
export type Question<K extends Method> = Optional<Methods[K][0]>;
export type Answer<K extends Method> = Methods[K][1];

/** Orlop has answered, with no. */
export class Refused extends Error {
  constructor(
    message: string,
    readonly status: number,
    readonly issues: Issue[] = [],
    readonly consequences: M.Consequence[] = [],
    readonly plan = "",
  ) {
    super(message);
  }
}

/** Accepts the harmful consequences that a plan or a refusal has shown, but only for the state that it was about. */
export const consentTo = ({ consequences, plan }: M.Consequences): M.Consent => ({
  allow: consequences
    .filter(({ refused }) => refused)
    .map(({ kind, object }) => (object === "*" ? kind : `${kind}:${object}`)),
  plan,
});

export const textOf = (error: unknown) => (error instanceof Refused ? error.message : "Orlop is not responding");

/** These need no token, and their 401 does not end the current session. */
const OPEN = ["login", "sign-in-start", "sign-in"];

export async function post(method: string, body: object, signal?: AbortSignal, own = false): Promise<Response> {
  const sent = token.get();
  const headers = new Headers({ "Content-Type": "application/json" });
  if (sent && !OPEN.includes(method)) headers.set("Authorization", `Bearer ${sent}`);
  if (actsFor && !own) headers.set("Orlop-Tenant", actsFor);
  const response = await fetch(`api/v1/${method}`, { method: "POST", headers, body: JSON.stringify(body), signal });
  if (response.ok) return response;
  const said = await response.json().catch(() => ({}));
  const message = said.error?.message ?? `HTTP ${response.status}`;
  const refused = new Refused(message, response.status, said.issues, said.consequences, said.plan);
  if (refused.status === 401 && !OPEN.includes(method) && sent === token.get()) signOut(refused.message);
  throw refused;
}

/** These concern the user, not the selected tenant. */
const OWN = [...OPEN, "logout", "context-invite", "whoami", "tenant-list", "user-list", "user-revoke"];

export async function call<K extends Method>(method: K, body: Question<K>, signal?: AbortSignal): Promise<Answer<K>> {
  return (await post(method, body, signal, OWN.includes(method))).json();
}

/** A browser gives a WebSocket no headers: the token goes as a protocol. */
export function socketOf(method: string) {
  const url = new URL(`api/v1/${method}`, location.href.replace(/^http/, "ws"));
  return new WebSocket(url, ["orlop", `bearer.${token.get()}`, ...(actsFor ? [`tenant.${actsFor}`] : [])]);
}
