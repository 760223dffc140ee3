// SPDX-License-Identifier: Apache-2.0
// The dark or light theme. It follows the system unless the user overrides it.
import { Value } from "./value";

const system = matchMedia("(prefers-color-scheme: dark)");
const ofSystem = () => (system.matches ? "dark" : "light");
export const theme = new Value("");

function apply() {
  const now = localStorage.getItem("theme") ?? ofSystem();
  document.documentElement.dataset.theme = now;
  theme.set(now);
}

export function switchTheme() {
  const other = theme.get() === "dark" ? "light" : "dark";
  if (other === ofSystem()) localStorage.removeItem("theme");
  else localStorage.setItem("theme", other);
  apply();
}

system.addEventListener("change", apply);
apply();
