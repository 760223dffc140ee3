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
import { finishSignIn } from "./link/sso";
import { sentence } from "./model/format";
import { replacePlace } from "./model/location";
import { useValue } from "./model/value";
import { tell } from "./parts/action";
import { Frame } from "./views/frame";
import { Login } from "./views/login";

function reportLoginFailure(text: string) {
  if (token.get()) tell(`${sentence(text)} You are still logged in.`, true);
  else refusal.set(text);
}

/** The link of `orlop dashboard` works once, and must not stay in the browser's history. */
async function takeLink() {
  const link = location.hash.match(/^#login=(.*)/)?.[1];
  if (!link) return;
  replacePlace("#/");
  try {
    signIn((await call("login", { link })).token);
  } catch (error) {
    reportLoginFailure(token.get() ? `cannot use the login link: ${textOf(error)}` : textOf(error));
  }
}

async function takeProviderRedirect() {
  try {
    const session = await finishSignIn();
    if (session) signIn(session);
  } catch (error) {
    reportLoginFailure(`cannot sign in: ${textOf(error)}`);
  }
}

function Page() {
  const now = useValue(token);
  return now ? <Frame key={now} /> : <Login />;
}

addEventListener("hashchange", takeLink);
await takeProviderRedirect();
await takeLink();
render(<Page />, document.body);
