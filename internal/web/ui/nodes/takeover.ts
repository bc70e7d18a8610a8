// Admin > Servers: continuing without the only voter, usually a venue's public server, when it is lost for good.
import { takeOver } from "../api/join.ts";
import type { Nodes } from "../api/nodes.ts";
import { withRestart } from "../api/restart.ts";
import { outcome, words } from "../buttons.ts";
import { openDialog } from "../dialog.ts";
import { el, find } from "../dom.ts";
import { field, Mistake, onSubmit } from "../form.ts";
import { dateLocale, hush, say } from "../i18n.ts";
import { nameOf } from "./card.ts";

async function consequences(cluster: Nodes, voter: string): Promise<HTMLElement[]> {
  const { onlyCopiesNotice } = await import("./only-copies.ts");
  const name = nameOf(cluster.nodes, voter);
  const paragraphs = [
    words("p", "takeover.kept"),
    words("p", "takeover.lost", { name }),
    onlyCopiesNotice(voter),
    words("p", "takeover.restart"),
    words("p", "takeover.final", { name }),
  ];
  const lastHeard = cluster.nodes.find((node) => node.id === voter)?.lastHeard;
  if (lastHeard) {
    const date = new Date(lastHeard).toLocaleString(dateLocale(), { dateStyle: "medium", timeStyle: "short" });
    paragraphs.unshift(words("p", "takeover.contact", { date }));
  }
  const others = cluster.nodes.filter((node) => node.id !== voter && node.id !== cluster.self);
  if (others.length > 0) {
    const names = others.map((node) => nameOf(cluster.nodes, node.id)).join(", ");
    paragraphs.push(words("p", "takeover.others", { names }));
  }
  return paragraphs;
}

export async function confirmTakeover(cluster: Nodes, voter: string, changed: () => Promise<void>): Promise<void> {
  const name = nameOf(cluster.nodes, voter);
  const label = words("label", "takeover.sure", { name });
  label.htmlFor = "takeover-sure";
  const submit = words("button", "takeover.submit", {}, "button danger");
  submit.type = "submit";
  const progress = outcome();
  const form = el(
    "form",
    { class: "form" },
    ...(await consequences(cluster, voter)),
    el("div", { class: "check" }, el("input", { type: "checkbox", id: "takeover-sure", name: "sure" }), label),
    el("div", { class: "form-actions" }, submit),
    progress,
  );
  onSubmit(form, {
    send: async () => {
      const sure = field(form, "sure");
      if (!sure.checked) throw new Mistake(sure, "takeover.unsure");
      say(progress, "takeover.pending");
      try {
        await withRestart(() => takeOver(voter));
      } finally {
        hush(progress);
      }
      await changed();
      form.closest("dialog")?.close();
      const result = find("#nodes-said");
      result.className = "outcome good";
      say(result, "takeover.done", { name });
      find("#nodes-heading").focus();
    },
  });
  openDialog("takeover-dialog", { key: "takeover.title", args: { name } }, form);
}
