// SPDX-License-Identifier: Apache-2.0
// What the scheduler says that an action does besides its purpose.
import type { Consequence } from "../link/messages";
import { sentence } from "../model/format";

export function Consequences({ list }: { list: Consequence[] }) {
  return (
    <>
      {list.map(({ text, remedy, refused }) => (
        <p key={text} class={refused ? "notice bad" : "notice warn"}>
          {`${refused ? "Harmful" : "Warning"}: ${text}.`} {remedy && sentence(remedy)}
        </p>
      ))}
    </>
  );
}
