// The API tokens in My account and Admin > Automation.
import { summarize } from "../admin/summary.ts";
import { call } from "../api/call.ts";
import type { Body, Reply } from "../api/types.ts";
import { button, outcome, words } from "../buttons.ts";
import { copyField } from "../clipboard.ts";
import { confirmed } from "../confirm.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { field, onSubmit } from "../form.ts";
import { label, time } from "../i18n.ts";
import "../words/automation.ts";

type Token = Reply<"listAPITokens">["tokens"][number];

const url = "/api/v1/shoal/api-tokens";

/** The ID of the token whose secret is on the page. */
let newestId = 0;

async function revoke({ id, name }: Token): Promise<void> {
  const agreed = await confirmed({
    title: "tokens.revoke.title",
    text: "tokens.revoke.text",
    args: { name },
    yes: "tokens.revoke",
  });
  if (!agreed) return;
  await call("DELETE", `${url}/${id}`);
  find("#tokens-heading").focus(); // the row is about to be removed
  await refreshTokens();
}

function row(token: Token): HTMLElement {
  const result = outcome();
  const revokeButton = button("tokens.revoke", "danger", result, () => revoke(token));
  label(revokeButton, "tokens.revoke.title", { name: token.name });
  const access = words("span", token.readOnly ? "tokens.readOnly" : "tokens.full", {}, "badge");
  const lastUse = token.lastUsedAt
    ? words("p", "tokens.used", { time: time(new Date(token.lastUsedAt)) }, "hint")
    : words("p", "tokens.unused", {}, "hint");
  const details = el("div", {}, el("strong", {}, token.name), " ", access, lastUse, result);
  return el("li", { class: "head-row" }, details, revokeButton);
}

export async function refreshTokens(): Promise<void> {
  try {
    const { tokens } = await call<Reply<"listAPITokens">>("GET", url);
    find("#api-tokens").replaceChildren(...tokens.map(row));
    if (!tokens.some(({ id }) => id === newestId)) find("#token-new").replaceChildren();
    document.querySelector("#password-tokens")?.toggleAttribute("hidden", tokens.length === 0);
    summarize("#tokens", () => tokens.map(({ name }) => name));
    showFailure(find("#tokens-failure"), undefined);
  } catch (error) {
    showFailure(find("#tokens-failure"), error);
  }
}

async function create(form: HTMLFormElement): Promise<void> {
  const json: Body<"createAPIToken"> = {
    name: field(form, "name").value,
    readOnly: field(form, "access").value === "read",
  };
  const { id, token } = await call<Reply<"createAPIToken">>("POST", url, { json });
  form.reset();
  newestId = id;
  await refreshTokens();
  find("#token-new").replaceChildren(copyField("tokens.new", token), words("p", "tokens.once", {}, "hint"));
  find("#token-new button").focus();
}

export function showTokens(): void {
  const form = find<HTMLFormElement>("#token-form");
  onSubmit(form, { send: () => create(form) });
  void refreshTokens();
}
