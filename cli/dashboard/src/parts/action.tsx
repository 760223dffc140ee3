// SPDX-License-Identifier: Apache-2.0
// An action's button, confirmation dialog and result notification.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { consentTo, Refused } from "../link/api";
import type { Consent, Consequence } from "../link/messages";
import { mayOperate, mayWrite } from "../link/session";
import { lost } from "../model/cluster";
import { sentence } from "../model/format";
import { useValue, Value } from "../model/value";
import { Consequences } from "./consequences";

export interface Action {
  verb: string;
  subject: string;
  /** The button's text, if the verb alone is unclear. */
  label?: string;
  /** The app whose developers may do this. Without it, only administrators and tenants may. */
  app?: string;
  /** What follows from it. With this, people are asked first. */
  question?: string;
  fields?: ComponentChildren;
  danger?: boolean;
  /** Answers what has happened. CONSENT is for a request that the scheduler has refused, and the user has repeated. */
  run(form: FormData, consent?: Consent): Promise<string>;
}

const asked = new Value<Action | undefined>(undefined);
const told = new Value<{ text: string; failed: boolean } | undefined>(undefined);
let toldTimer = 0;

export function tell(text: string, failed = false) {
  told.set({ text, failed });
  clearTimeout(toldTimer);
  toldTimer = setTimeout(() => told.set(undefined), failed ? 20_000 : 6000);
}

/** The result of an action, and what else it has done. */
export const withConsequences = (result: string, { consequences }: { consequences: Consequence[] }) =>
  [result, ...consequences.map(({ text }) => text)].join("; ");

/** The next user of this tab must not find the dialog of the last. */
export const forgetQuestion = () => asked.set(undefined);

const isHarmRefused = (error: unknown): error is Refused =>
  error instanceof Refused && error.status === 409 && error.consequences.some(({ refused }) => refused);

export const failureOf = (error: unknown) =>
  error instanceof Refused ? sentence(error.message) : "Orlop did not respond. The action may still have succeeded.";

/** Viewers get none; while what is shown is old, nobody acts on it. */
export function ActionButton({ action, first }: { action: Action; first?: boolean }) {
  const old = useValue(lost);
  if (!(action.app ? mayOperate(action.app) : mayWrite())) return null;
  function press() {
    if (action.question) asked.set(action);
    else action.run(new FormData()).then(tell, (error) => tell(failureOf(error), true));
  }
  return (
    <button
      type="button"
      class={first ? "button first" : "button"}
      aria-label={action.label ?? `${action.verb} ${action.subject}`}
      disabled={!!old}
      onClick={press}
    >
      {action.label ?? action.verb}
    </button>
  );
}

function Question({ action }: { action: Action }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [{ busy, failure }, setState] = useState({ busy: false, failure: "" });
  const [refusal, setRefusal] = useState<Refused>();
  useLayoutEffect(() => {
    dialog.current?.showModal();
    dialog.current?.querySelector<HTMLInputElement>("input[type=number]")?.select();
  }, []);
  async function submit(form: HTMLFormElement) {
    setState({ busy: true, failure: "" });
    try {
      tell(await action.run(new FormData(form), refusal && consentTo(refusal)));
      dialog.current?.close();
    } catch (error) {
      if (!dialog.current) tell(failureOf(error), true);
      setRefusal(isHarmRefused(error) ? error : undefined);
      setState({ busy: false, failure: isHarmRefused(error) ? "" : failureOf(error) });
    }
  }
  return (
    <dialog ref={dialog} aria-labelledby="asked" aria-describedby="follows" onClose={() => asked.set(undefined)}>
      <form
        onInput={() => setRefusal(undefined)}
        onSubmit={(event) => {
          event.preventDefault();
          if (!busy) void submit(event.currentTarget);
        }}
      >
        <h2 id="asked">{`${action.verb} ${action.subject}?`}</h2>
        <p id="follows">{action.question}</p>
        {action.fields}
        {refusal && (
          <div role="alert">
            <Consequences list={refusal.consequences} />
          </div>
        )}
        {failure && (
          <p class="notice bad" role="alert">
            {failure}
          </p>
        )}
        <div class="buttons">
          <button type="button" class="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button
            type="submit"
            class={action.danger || refusal ? "button danger" : "button first"}
            aria-disabled={busy}
          >
            {refusal ? `${action.verb} anyway` : action.verb}
          </button>
        </div>
      </form>
    </dialog>
  );
}

/** Once in the page. */
export function Actions() {
  const action = useValue(asked);
  const word = useValue(told);
  return (
    <>
      {action && <Question key={action} action={action} />}
      <div class="told" role="status">
        {word && <p class={word.failed ? "bad" : "good"}>{word.text}</p>}
      </div>
    </>
  );
}
