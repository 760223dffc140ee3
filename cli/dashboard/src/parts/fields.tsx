// SPDX-License-Identifier: Apache-2.0
// Fields for the form of an action.
import type { ComponentChildren } from "preact";

interface Props {
  name: string;
  label: string;
  value?: string;
  hint?: string;
  required?: boolean;
  secret?: boolean;
  multiline?: boolean;
}

export function TextField({ name, label, value = "", hint, required, secret, multiline }: Props) {
  const shared = { name, required, id: `field-${name}`, defaultValue: value, placeholder: hint, spellcheck: false };
  return (
    <label class="field" for={shared.id}>
      {label}
      {multiline && <textarea rows={2} autocomplete="off" {...shared} />}
      {!multiline && secret && <input type="password" autocomplete="new-password" {...shared} />}
      {!multiline && !secret && <input autocomplete="off" {...shared} />}
    </label>
  );
}

export function CheckField({
  name,
  checked,
  children,
}: {
  name: string;
  checked?: boolean;
  children: ComponentChildren;
}) {
  return (
    <label class="check">
      <input name={name} type="checkbox" defaultChecked={checked} /> {children}
    </label>
  );
}

export const fieldText = (form: FormData, name: string) => String(form.get(name) ?? "").trim();

/** A list, separated by spaces or commas. */
export const fieldWords = (form: FormData, name: string) =>
  fieldText(form, name)
    .split(/[\s,]+/)
    .filter(Boolean);
