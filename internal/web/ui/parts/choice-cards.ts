// Radio buttons that each have a title and an explanation.
import { worded } from "../controls.ts";
import { el } from "../dom.ts";
import type { Key } from "../i18n.ts";

export interface Choice {
  value: string;
  title: Key;
  hint: Key;
  checked?: boolean;
}

/** Creates one card. Its radio button has the ID NAME-VALUE. */
export function choiceCard(name: string, { value, title, hint, checked }: Choice): HTMLLabelElement {
  const id = `${name}-${value}`;
  const input = el("input", {
    type: "radio",
    id,
    name,
    value,
    checked,
    "aria-labelledby": `${id}-title`,
    "aria-describedby": `${id}-hint`,
  });
  return el(
    "label",
    { class: "option-card" },
    input,
    worded("strong", title, { id: `${id}-title` }),
    worded("span", hint, { id: `${id}-hint`, class: "hint" }),
  );
}

/** Creates a question whose cards stand side by side if there is room. */
export function choiceCards(name: string, legend: Key, choices: Choice[]): HTMLFieldSetElement {
  const cards = el("div", { class: "option-cards" }, ...choices.map((choice) => choiceCard(name, choice)));
  return el("fieldset", { class: "choices" }, worded("legend", legend), cards);
}
