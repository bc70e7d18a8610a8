// The dialog that lists what a change would destroy, before the server makes it.
import { kindKey } from "./access/kind.ts";
import { confirmed } from "./confirm.ts";
import { el } from "./dom.ts";
import { type Args, type Key, known, number, say } from "./i18n.ts";
import "./words/losses.ts";

interface Loss {
  kind: string;
  type?: string;
  count: number;
  names: string[];
}

function text(tag: "li" | "span", key: Key, args?: Args): HTMLElement {
  const node = el(tag);
  say(node, key, args);
  return node;
}

function heading({ kind, type, count }: Loss): HTMLElement {
  const args = { n: number(count) };
  const key = `losses.kind.${kind}`;
  const words = text("span", known(key) ? key : "losses.kind.unknown", args);
  return type ? el("p", {}, text("span", kindKey(type)), " – ", words) : el("p", {}, words);
}

function describe(loss: Loss): HTMLElement {
  const { kind, count, names } = loss;
  const items: HTMLElement[] = names.map((name) => el("li", { dir: "auto" }, name));
  if (names.length > 0 && count > names.length)
    items.push(text("li", "losses.more", { n: number(count - names.length) }));
  return el("div", { "data-loss": kind }, heading(loss), items.length > 0 ? el("ul", {}, ...items) : undefined);
}

/** If a refusal lists losses and the user accepts them, resolves to the value that confirms them. */
export async function askAboutLosses(refusal: Response): Promise<string | undefined> {
  const { losses, confirm } = (await refusal.clone().json()) as { losses?: Loss[]; confirm?: string };
  if (!losses || document.querySelector("dialog.confirm .losses")) return undefined;
  if (losses.some(({ type }) => type)) await import("./words/access.ts");
  // A long list scrolls, so the keyboard must reach it.
  const details = el(
    "div",
    { class: "losses", role: "group", tabindex: "0", "aria-labelledby": "confirm-text" },
    ...losses.map(describe),
  );
  const isAccepted = await confirmed({ title: "losses.title", text: "losses.text", yes: "losses.yes", details });
  return isAccepted ? confirm : undefined;
}
