// Admin > Servers: revoking a stolen node. The Access page lists what is left to do.
import { Failure } from "../api/call.ts";
import { getRevocation, type Revocation, revokeNodes } from "../api/join.ts";
import { outcome, words } from "../buttons.ts";
import { openDialog } from "../dialog.ts";
import { el, find, refill } from "../dom.ts";
import { goLogIn } from "../failure.ts";
import { field, onSubmit } from "../form.ts";
import { hush, type Key, say } from "../i18n.ts";
import "../words/revoke.ts";

export function revokeButton(id: string, name: () => string): HTMLButtonElement {
  const node = el("button", { type: "button", class: "button slim danger", "data-action": "revoke" });
  say(node, "revoke.stolen");
  node.addEventListener("click", async () => {
    // The dialog opens at once, because a theft must not wait for a script or a disk.
    const notice = el("div");
    ask([id], name(), notice);
    const { onlyCopiesNotice } = await import("./only-copies.ts");
    notice.append(onlyCopiesNotice(id));
  });
  return node;
}

/** Offers to replace the secrets without removing a node, such as one that was removed earlier. */
export function startRotation(): void {
  find("#rotate").addEventListener("click", () => ask([], ""));
}

function checkbox(name: string, key: Key): HTMLElement {
  const id = `revoke-${name}`;
  const label = words("label", key);
  label.htmlFor = id;
  return el("div", { class: "check" }, el("input", { type: "checkbox", id, name }), label);
}

function ask(nodes: string[], name: string, ...notices: HTMLElement[]): void {
  const removes = nodes.length > 0;
  const force = checkbox("force", "revoke.force");
  force.hidden = true;
  const send = words("button", removes ? "revoke.send" : "revoke.all", {}, "button danger");
  send.type = "submit";
  const progress = outcome();
  const form = el(
    "form",
    { class: "form" },
    words("p", "revoke.text"),
    ...notices,
    checkbox("keys", "revoke.keepKeys"),
    force,
    el("div", { class: "form-actions" }, send),
    progress,
  );
  onSubmit(form, {
    send: async () => {
      say(progress, "revoke.pending");
      const { revocation } = await revokeNodes({
        nodes,
        force: field(form, "force").checked,
        keepStreamKeys: field(form, "keys").checked,
      }).catch((e) => {
        hush(progress);
        if (e instanceof Failure && e.code === "nodes_offline") force.hidden = false;
        throw e;
      });
      form.closest("dialog")?.close();
      show(revocation);
      if (revocation?.pending) find("#revocation-heading").focus();
      else goLogIn();
    },
  });
  openDialog("revoke", { key: removes ? "revoke.title" : "revoke.all", args: { name } }, form);
}

/** Shows the state of the last revocation. It outlasts the session, which the revocation ends. */
export async function showRevocation(): Promise<void> {
  show(await getRevocation());
}

function show(r: Revocation | null): void {
  const section = find("#revocation");
  section.hidden = !r;
  refill(section, r, () => {
    if (!r) return [];
    const heading = el("h2", { id: "revocation-heading", tabindex: "-1" });
    say(heading, r.pending ? "revoke.pending" : "revoke.done");
    const nodes = words("p", "revoke.nodes", { removed: r.removed.join(", ") || "–", kept: r.kept.join(", ") });
    const end = r.pending
      ? words("p", "revoke.pending.hint", {}, "hint")
      : el("p", {}, el("a", { href: "/admin/access" }, words("span", "revoke.checklist")));
    const reason = el("span", { lang: "en" }, r.problem);
    const problem = el("p", { class: "notice", hidden: !r.problem }, words("span", "revoke.problem"), " ", reason);
    return [heading, problem, nodes, end];
  });
}
