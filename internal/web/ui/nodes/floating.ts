// The floating IP section of Admin > Servers: its form, and which node holds the address.
import { summarize } from "../admin/summary.ts";
import { Failure } from "../api/call.ts";
import {
  type FloatingNode,
  type FloatingStatus,
  getFloatingStatus,
  removeFloatingIP,
  setFloatingIP,
} from "../api/floating.ts";
import { confirmed } from "../confirm.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { field, Mistake, onSubmit } from "../form.ts";
import { hush, say, t } from "../i18n.ts";
import "../words/floating.ts";

const form = find<HTMLFormElement>("#floating-form");
const address = field<HTMLInputElement>(form, "address");
const name = field<HTMLInputElement>(form, "name");
const summary = find("#floating-summary");
let shown: FloatingStatus | undefined;

onSubmit(form, {
  send: async (_, keepUnsaved) => {
    const wanted = address.value.trim();
    if (shown?.address && wanted !== shown.address) {
      if (!(await confirmed({ title: "floating.change.title", text: "floating.change.text", yes: "floating.change" })))
        return keepUnsaved();
    }
    try {
      await (wanted ? setFloatingIP(wanted, name.value) : removeFloatingIP());
    } catch (e) {
      if (e instanceof Failure && e.fields.includes("address")) throw new Mistake(address, "floating.address.invalid");
      if (e instanceof Failure && e.fields.includes("name")) throw new Mistake(name, "floating.name.invalid");
      throw e;
    }
    // The nodes need about two seconds to agree. The page's next poll reports any failure.
    for (const delay of [500, 2500]) setTimeout(() => void showStatus().catch(reportOutage), delay);
    return "form.saved";
  },
});

/** A single server has no use for the panel, unless an address is set or a link asks for it. */
export async function refresh(servers: number): Promise<void> {
  await showStatus();
  if (servers > 1 || shown?.address || location.hash.startsWith("#floating")) find("#floating").hidden = false;
}

/** Fetches and shows the status. The fields change only when the setting does, so that typing is not lost. */
async function showStatus(): Promise<void> {
  const now = await getFloatingStatus();
  if (now.address !== shown?.address || now.name !== shown.name) [address.value, name.value] = [now.address, now.name];
  form.hidden = now.configuredBy !== "";
  const configured = find("#floating-configured");
  configured.hidden = !form.hidden;
  say(configured, "floating.configured", { node: now.configuredBy });
  if (JSON.stringify(now) !== JSON.stringify(shown)) showSummary(now);
  const list = find("#floating-nodes");
  list.hidden = now.nodes.length === 0;
  refill(list, [now.nodes], () => [...now.nodes].sort((a, b) => a.name.localeCompare(b.name)).map(row));
  shown = now;
}

function showSummary({ address, name, nodes }: FloatingStatus): void {
  const holder = nodes.find((n) => n.holder);
  const starting = nodes.some((n) => !n.problem) && !nodes.some((n) => n.problem === "in_use");
  summary.className = holder ? "outcome good" : starting ? "outcome" : "outcome bad";
  const hasProblem = address !== "" && !holder && !starting;
  summarize("#floating", () => [address, holder?.name, hasProblem && t("summary.problem")], hasProblem);
  if (!address) hush(summary);
  else if (holder) say(summary, "floating.held", { address, name, node: holder.name });
  else say(summary, starting ? "floating.starting" : "floating.unheld", { address });
}

function row(n: FloatingNode): HTMLElement {
  const state = el("p", { class: "facts" });
  if (n.problem) say(state, `floating.problem.${n.problem}`, { error: n.detail ?? "", device: n.detail ?? "" });
  else say(state, n.holder ? "floating.holder" : "floating.standby");
  return el("li", { class: "row" }, el("div", { class: "row-text" }, el("span", { class: "row-name" }, n.name), state));
}
