// SPDX-License-Identifier: Apache-2.0
import { textOf } from "../link/api";
import { useAnswer } from "../link/poll";
import { refusal, signIn } from "../link/session";
import { redirectToProvider } from "../link/sso";
import { sentence } from "../model/format";
import { useValue } from "../model/value";

const startSignIn = () => redirectToProvider().catch((error) => refusal.set(`cannot sign in: ${textOf(error)}`));

export function Login() {
  const issuer = useAnswer("sign-in-start", { probe: true }, Number.POSITIVE_INFINITY).answer?.issuer;
  const why = useValue(refusal);
  return (
    <main class="login">
      <form
        class="card"
        onSubmit={(event) => {
          event.preventDefault();
          signIn(String(new FormData(event.currentTarget).get("token")).trim());
        }}
      >
        <img src="icon.svg" alt="" width={40} height={40} />
        <h1>Log in to Orlop</h1>
        {why && (
          <p class="notice warn" role="alert">
            {sentence(why)}
          </p>
        )}
        {issuer && (
          <button type="button" class="button first" onClick={startSignIn}>
            Sign in with {issuer.split("/")[2]}
          </button>
        )}
        <p class="muted">
          <code>orlop dashboard</code> prints a link that logs you in. Or paste a token from{" "}
          <code>orlop token create --api</code>.
        </p>
        <label class="field">
          Token
          <input name="token" type="password" autocomplete="off" required pattern="\s*[!-~]+\s*" />
        </label>
        <button type="submit" class={issuer ? "button" : "button first"}>
          Log in
        </button>
      </form>
    </main>
  );
}
