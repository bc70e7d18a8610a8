// The setup page's form for joining a cluster: by approval there, or with a token.
import { fallBackTo } from "../api/call.ts";
import { findInstances, getPairing, hasJoined, joinCluster } from "../api/join.ts";
import { button, outcome, words } from "../buttons.ts";
import { copyField } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { field, onSubmit } from "../form.ts";
import { type Key, say } from "../i18n.ts";
import { blameField } from "../nodes/fields.ts";
import "../words/join.ts";

/** In ms. */
const pollInterval = 1500;
/** How often the pairing code is requested again, in case it has expired. In ms. */
const codeInterval = 60_000;

export default function joinForm(): Promise<HTMLElement> {
  return formWith(words("p", "join.intro", {}, "lead"), words("p", "join.two", {}, "notice"));
}

/** Returns the form for a node that its own cluster rejects, and gives the page its heading. */
export async function rejoinForm(): Promise<HTMLElement> {
  say(find("h1"), "join.again");
  find("#cut-off").remove(); // it says that waiting will help
  const form = await formWith(words("p", "join.again.intro", {}, "lead"));
  form.id = "rejoin";
  return form;
}

/** Returns the ways to join, below an introduction. */
export async function formWith(...introduction: HTMLElement[]): Promise<HTMLElement> {
  const root = el("div", { class: "form" }, ...introduction);
  root.append(await approvalSection(), tokenForm());
  void awaitJoin(root);
  return root;
}

async function approvalSection(): Promise<HTMLElement> {
  let pairing = await getPairing();
  let instances: Awaited<ReturnType<typeof findInstances>> = [];
  const list = el("ul", { id: "join-instances", class: "rows" });
  const code = el("div", { id: "join-code", class: "fields" });
  const said = outcome();
  const show = () => {
    refill(list, [instances, pairing.code], () =>
      instances.map(({ name, url }) => instanceRow(name, url, pairing.code)),
    );
    const port = pairing.addresses[0]?.split(":").at(-1) ?? "4433";
    refill(code, pairing.code, () => [
      copyField("join.code", pairing.code),
      words("p", "join.code.hint", { port }, "hint"),
    ]);
  };
  const search = button("join.search", "", said, async () => {
    said.className = "outcome";
    say(said, "join.searching");
    instances = await findInstances();
    say(said, instances.length > 0 ? "join.found" : "join.none");
    show();
  });
  const timer = setInterval(async () => {
    if (!list.isConnected) clearInterval(timer);
    else if (!list.closest("[hidden]")) pairing = await getPairing().catch(fallBackTo(pairing));
    show();
  }, codeInterval);
  show();
  search.click();
  const actions = el("div", { class: "form-actions" }, search);
  return el("fieldset", { class: "sheet" }, words("legend", "join.byApproval"), said, list, actions, code);
}

function instanceRow(name: string, url: string, code: string): HTMLElement {
  const href = `${url}/admin/nodes#add=${code}`;
  const link = el("a", { class: "button strong", href, target: "_blank", rel: "noopener" });
  say(link, "join.open", { name });
  const text = el(
    "div",
    { class: "row-text" },
    el("span", { class: "row-name" }, name),
    el("p", { class: "facts" }, url),
  );
  return el("li", { class: "row" }, text, el("div", { class: "actions" }, link));
}

function textRow(name: string, key: Key, hintKey: Key, required: boolean): HTMLElement {
  const id = `join-${name}`;
  const [label, hint] = [words("label", key), words("p", hintKey, {}, "hint")];
  label.htmlFor = id;
  hint.id = `${id}-hint`;
  const input = el("input", {
    id,
    name,
    required,
    autocapitalize: "none",
    spellcheck: "false",
    "aria-describedby": hint.id,
  });
  return el("div", { class: "form-row" }, label, input, hint);
}

function tokenForm(): HTMLElement {
  const send = words("button", "join.send", {}, "button");
  send.type = "submit";
  const form = el(
    "form",
    { id: "join-form", class: "form", autocomplete: "off" },
    el(
      "fieldset",
      { class: "sheet" },
      words("legend", "join.byToken"),
      textRow("token", "join.token", "join.token.hint", true),
      textRow("address", "join.address", "join.address.hint", false),
      el("div", { class: "form-actions" }, send),
    ),
  );
  onSubmit(form, {
    send: () =>
      joinCluster({ token: field(form, "token").value.trim(), address: field(form, "address").value.trim() }).catch(
        (e) => blameField(form, e),
      ),
    done: "join.restarting",
  });
  return form;
}

/** Waits until the node has restarted as a member. The cluster's accounts have then replaced its own. */
async function awaitJoin(root: HTMLElement): Promise<void> {
  do await new Promise((resolve) => setTimeout(resolve, pollInterval));
  while (!(await hasJoined().catch(fallBackTo(false))));
  const heading = el("h2", { id: "join-done", tabindex: "-1" });
  say(heading, "join.done");
  const link = el("a", { class: "button strong", href: "/login?next=/admin/nodes" });
  say(link, "join.logIn");
  const actions = el("div", { class: "form-actions" }, link);
  root.replaceChildren(el("section", { class: "sheet" }, heading, words("p", "join.done.text"), actions));
  document.querySelector("#purposes")?.setAttribute("hidden", "");
  heading.focus();
}
