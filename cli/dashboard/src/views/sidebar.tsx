// SPDX-License-Identifier: Apache-2.0
// The sidebar: navigation, connection status and current user.
import { useEffect, useState } from "preact/hooks";
import { call } from "../link/api";
import { useAnswer } from "../link/poll";
import { actFor, actsFor, isAdmin, mayDeploy, me, seesNodes, signOut } from "../link/session";
import { cluster, lost } from "../model/cluster";
import { place } from "../model/location";
import type { Status } from "../model/status";
import { switchTheme, theme } from "../model/theme";
import { useValue } from "../model/value";
import { State } from "../parts/basics";
import { Icon, type IconName } from "../parts/icon";

const PLACES: [IconName, string][] = [
  ["apps", "Overview"],
  ["containers", "Containers"],
  ["nodes", "Nodes"],
  ["logs", "Logs"],
  ["events", "Events"],
  ["images", "Images"],
  ["volumes", "Volumes"],
  ["backups", "Backups"],
  ["sandboxes", "Sandboxes"],
  ["secrets", "Secrets"],
  ["sources", "Sources"],
  ["previews", "Previews"],
  ["users", "Users"],
  ["audit", "Audit log"],
  ["deploy", "Deploy"],
  ["cli", "Command line"],
  ["manual", "Manual"],
];

export function isOffered(name: string) {
  if (name === "deploy") return mayDeploy();
  if (name === "cli") return me.get()?.kind === "token_session";
  if (name === "users" || name === "audit") return isAdmin();
  return seesNodes() || !["nodes", "images", "sources", "previews"].includes(name);
}

function Tenants() {
  const { answer } = useAnswer("tenant-list", {}, 60_000);
  const names = new Set([actsFor, ...(answer?.tenants.map(({ wanted }) => wanted?.name ?? "") ?? [])].filter(Boolean));
  if (!names.size) return null;
  return (
    <select aria-label="Tenant" value={actsFor} onChange={(event) => actFor(event.currentTarget.value)}>
      <option value="">No tenant</option>
      {[...names].map((name) => (
        <option key={name} value={name}>{`Tenant ${name}`}</option>
      ))}
    </select>
  );
}

function Pulse() {
  const old = useValue(lost);
  const known = useValue(cluster);
  const live: Status = known ? { tone: "good", word: "live" } : { tone: "busy", word: "connecting" };
  return <State of={old ? { tone: "warn", word: "not live" } : live} />;
}

const logOut = () =>
  call("logout", {}).then(
    () => signOut(""),
    () => signOut("logged out of this browser, but the token could not be revoked"),
  );

export function Sidebar() {
  const now = useValue(place);
  const who = useValue(me);
  const userName = who?.user || who?.tenant;
  const [open, setOpen] = useState(false);
  const other = useValue(theme) === "dark" ? "Light" : "Dark";
  useEffect(() => setOpen(false), [now]);
  return (
    <header class={open ? "side open" : "side"}>
      <div class="brand">
        <img src="icon.svg" alt="" width={24} height={24} />
        <b>Orlop</b>
        <Pulse />
        <button type="button" class="plain menu" aria-label="Menu" aria-expanded={open} onClick={() => setOpen(!open)}>
          <Icon name="menu" />
        </button>
      </div>
      {who?.role === "admin" && <Tenants />}
      <nav aria-label="Main">
        {PLACES.filter(([name]) => who && isOffered(name)).map(([name, text]) => (
          <a
            key={name}
            href={name === "apps" ? "#/" : `#/${name}`}
            aria-current={name === (now.path[0] ?? "apps") ? "page" : undefined}
          >
            <Icon name={name} />
            {text}
          </a>
        ))}
      </nav>
      <div class="who">
        <span class="muted">
          {userName && <span class="name" title={userName}>{`${userName} `}</span>}
          {userName ? `(${who?.role})` : who?.role}
        </span>
        <button
          type="button"
          class="plain"
          aria-label={`${other} theme`}
          title={`${other} theme`}
          onClick={switchTheme}
        >
          <Icon name="theme" />
        </button>
        <button type="button" class="plain" aria-label="Log out" title="Log out" onClick={logOut}>
          <Icon name="leave" />
        </button>
      </div>
    </header>
  );
}
