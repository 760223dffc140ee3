// SPDX-License-Identifier: Apache-2.0
// Gives the user of a session a context for the CLI, with the same rights.
import { useState } from "preact/hooks";
import { call, textOf } from "../link/api";
import type { ContextInvitation } from "../link/messages";
import { me } from "../link/session";
import { moment } from "../model/format";
import { Failure, Head } from "../parts/basics";

const quoted = (word: string) => (/^[\w.:@/-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** The token goes to the standard input, so that it is not in the process's arguments. */
function commandOf({ hosts, token }: ContextInvitation) {
  const options = hosts.map((host) => `--host ${quoted(host)}`).join(" ");
  return `orlop context create team --replace ${options} --token - <<< ${quoted(token)}`;
}

export function CommandLine() {
  const [{ command, error }, setState] = useState<{ command?: string; error?: string }>({});
  const until = me.get()?.sign_in_until_unix_ms;
  const invite = () =>
    call("context-invite", {}).then(
      (invitation) => setState({ command: commandOf(invitation) }),
      (failure) => setState({ error: textOf(failure) }),
    );
  return (
    <>
      <Head title="Command line" />
      <div class="card stack">
        <div>
          <p>
            A context gives the <code>orlop</code> command on your computer the same rights that you have here.{" "}
            {!!until && `It expires with your sign-in, at ${moment(until)}.`}
          </p>
          <Failure error={error} />
          {command && (
            <>
              <pre class="output command">{command}</pre>
              <p class="muted">Run it in Bash or Zsh. It contains a secret, and works once within ten minutes.</p>
            </>
          )}
          <div class="buttons">
            <button type="button" class={command ? "button" : "button first"} onClick={invite}>
              Create a command
            </button>
          </div>
        </div>
      </div>
    </>
  );
}
