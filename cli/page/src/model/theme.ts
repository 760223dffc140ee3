// SPDX-License-Identifier: Apache-2.0
// Dark or light: as the system is, until people choose the other.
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
