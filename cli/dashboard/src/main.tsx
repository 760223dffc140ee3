// SPDX-License-Identifier: Apache-2.0
import "uplot/dist/uPlot.min.css";
import "@xterm/xterm/css/xterm.css";
import "./style/base.css";
import "./style/frame.css";
import "./style/parts.css";
import "./style/table.css";
import "./style/views.css";
import { render } from "preact";
import { call, textOf } from "./link/api";
import { refusal, signIn, token } from "./link/session";
import { replacePlace } from "./model/location";
import { useValue } from "./model/value";
import { tell } from "./parts/action";
import { Frame } from "./views/frame";
import { Login } from "./views/login";

/** The link of `orlop dashboard` counts once, and is not to stay in the browser's history. */
async function takeLink() {
  const link = location.hash.match(/^#login=(.*)/)?.[1];
  if (!link) return;
  replacePlace("#/");
  try {
    signIn((await call("login", { link })).token);
  } catch (error) {
    if (token.get()) tell(`Cannot use the login link: ${textOf(error)}. You are still logged in.`, true);
    else refusal.set(textOf(error));
  }
}

function Page() {
  const now = useValue(token);
  return now ? <Frame key={now} /> : <Login />;
}

addEventListener("hashchange", takeLink);
await takeLink();
render(<Page />, document.body);
