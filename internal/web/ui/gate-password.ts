// The form that asks a viewer for a video's password. Few videos have one, so the gate loads it on demand.
import { failed } from "./api/call.ts";
import { el } from "./dom.ts";
import { addReveal, onSubmit } from "./form.ts";
import { say } from "./i18n.ts";
import type { Player } from "./player/player.ts";
import "./words/player.ts";

export function passwordForm(player: Pick<Player, "pass" | "knock">): HTMLFormElement {
  const field = el("input", {
    type: "password",
    name: "password",
    id: "gate-password",
    required: true,
    autocomplete: "off",
  });
  const name = el("label", { for: field.id });
  say(name, "player.password");
  const button = el("button", { type: "submit", class: "button strong" });
  say(button, "player.password.send");
  const row = el("div", { class: "form-row" }, name, field);
  const form = el("form", { id: "gate-form", class: "form" }, row, el("div", { class: "form-actions" }, button));
  addReveal(field);
  onSubmit(form, {
    transient: true,
    send: async () => {
      await player.pass.unlock(field.value);
      player.knock();
    },
    explain: (f) => (failed(f, 401) || failed(f, 403) ? { key: "player.password.wrong" } : undefined),
  });
  return form;
}
