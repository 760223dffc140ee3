// SPDX-License-Identifier: Apache-2.0
// Users and the credentials that they own.
import { call } from "../link/api";
import type { UserInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { groupBy } from "../model/cluster";
import { count } from "../model/format";
import { type Action, ActionButton } from "../parts/action";
import { Failure, Head } from "../parts/basics";
import { type Column, Table } from "../parts/table";

const revoke = ({ name }: UserInfo): Action => ({
  verb: "Revoke",
  subject: name,
  question:
    "All certificates, tokens and sessions of this user stop working. Orlop cannot revoke SSH keys, accounts on the " +
    "nodes or the Git server, or secrets that the user has seen. A person who matches a sign-in rule can sign in again.",
  danger: true,
  async run() {
    const { revoked_count, given_count, unowned_tokens } = await call("user-revoke", { name });
    const valid = [
      given_count && `${count(given_count, "credential")} that ${name} created for others`,
      unowned_tokens && `${count(unowned_tokens, "token")} without an owner`,
    ].filter(Boolean);
    return `${name}: revoked ${count(revoked_count, "credential")}.${valid.length ? ` Still valid: ${valid.join(", ")}.` : ""}`;
  },
});

function roles({ credentials }: UserInfo) {
  const all = credentials.map(({ role, deploy_app, tenant, apps }) => {
    const scope = deploy_app || tenant || apps.join(" ");
    return scope ? `${role} of ${scope}` : role;
  });
  return [...new Set(all)].join(", ");
}

const kinds = ({ credentials }: UserInfo) =>
  [...groupBy(credentials, (c) => c.kind)].map(([kind, { length }]) => count(length, kind)).join(", ");

const COLUMNS: Column<UserInfo>[] = [
  { name: "User", text: (u) => u.name || "(no owner)" },
  { name: "Roles", text: roles },
  { name: "Credentials", look: "muted wide", text: kinds },
  {
    name: "Action",
    width: 7,
    look: "right",
    text: () => "",
    cell: (u) => u.name && <ActionButton action={revoke(u)} />,
  },
];

export function Users() {
  const { answer, error } = useAnswer("user-list", {}, 3000);
  return (
    <>
      <Head title="Users" />
      <Failure error={error} old={answer} />
      {answer && <Table what="users" rows={answer.users} columns={COLUMNS} keyOf={(u) => u.name} none="No users." />}
    </>
  );
}
