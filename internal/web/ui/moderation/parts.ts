// What the pages of moderation are made of: searches, and lists of who is blocked.
import { getBlocks, unblock, type Block, type Whose } from "../api/moderation.ts";
import { button, outcome, words } from "../buttons.ts";
import { el, find } from "../dom.ts";
import { time } from "../i18n.ts";
import "../words/form.ts";

/** Has a form look for what it says: that stands in the address, so that going back works. */
export function onSearch(form: HTMLFormElement): void {
  const now = new URLSearchParams(location.search);
  for (const input of form.elements) {
    if (!(input instanceof HTMLInputElement)) continue;
    if (input.type === "checkbox") input.checked = now.has(input.name);
    else input.value = now.get(input.name) ?? "";
  }
  form.addEventListener("submit", (e) => {
    e.preventDefault();
    const wanted = new URLSearchParams();
    for (const [name, value] of new FormData(form)) if (typeof value === "string" && value.trim()) wanted.set(name, value.trim());
    const text = wanted.toString();
    location.assign(location.pathname + (text && `?${text}`));
  });
}

/** Fills the lists of blocked, or muted, accounts and instances. */
export async function showBlocks(whose: Whose): Promise<void> {
  for (const what of ["accounts", "servers"] as const) {
    const all = await getBlocks(whose, what);
    find(`#${what}-none`).hidden = all.length > 0;
    find(`#${what}`).replaceChildren(...all.map((b) => row(whose, what, b)));
  }
}

function row(whose: Whose, what: "accounts" | "servers", b: Block): HTMLElement {
  const said = outcome();
  const { name, reason } = b.shoal;
  const back = button(whose === "server" ? "blocks.back" : "mutes.undo", "", said, async () => {
    await unblock(whose, what, name);
    await showBlocks(whose);
    find(`#${what}-heading`).focus(); // the button is gone
  });
  back.setAttribute("aria-describedby", `${what}-${name}`);
  const since = words("span", "blocks.since", { time: time(new Date(b.createdAt)) });
  const by = whose === "server" && !!b.byAccount && words("span", "blocks.by", { name: b.byAccount.name });
  return el(
    "li",
    { class: "row" },
    el("div", {}, el("span", { class: "row-name", id: `${what}-${name}` }, name), el("p", { class: "facts" }, since, by, reason !== "" && el("span", {}, reason))),
    el("div", { class: "actions" }, back, said),
  );
}
