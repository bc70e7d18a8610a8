// The form of Admin > Servers that chooses the cluster's only voter.
import { summarize } from "../admin/summary.ts";
import { chooseVoter, getVoter } from "../api/join.ts";
import type { Nodes } from "../api/nodes.ts";
import { el, find, refill } from "../dom.ts";
import { field, onSubmit } from "../form.ts";
import { say, t } from "../i18n.ts";
import { nameOf } from "./card.ts";

/** Returns a function that updates the form. An unsaved selection stays unless the choices change. */
export function startVoterForm(changed: () => Promise<void>): (cluster: Nodes) => Promise<void> {
  const form = find<HTMLFormElement>("#voter-form");
  const select = field<HTMLSelectElement>(form, "node");
  onSubmit(form, { send: () => chooseVoter(select.value).then(changed), done: "voter.saved" });
  return async (cluster) => {
    const { nodes } = cluster;
    // Earlier releases could remove the only voter, which then has no card.
    const voter = nodes.length > 1 || !cluster.quorum ? await getVoter() : undefined;
    const chosen = voter?.node ?? "";
    showTakeover(cluster, voter?.unreachable ?? "", changed);
    find("#voter").hidden = nodes.length < 2;
    summarize("#voter", () => [chosen ? nameOf(nodes, chosen) : t("voter.automatic")]);
    find("#two-nodes").hidden = nodes.length !== 2 || chosen !== "";
    const choices = nodes.filter((n) => n.role === "media").map((n) => ({ id: n.id, name: nameOf(nodes, n.id) }));
    refill(select, [chosen, choices], () => {
      const automatic = el("option", { value: "" });
      say(automatic, "voter.automatic");
      return [automatic, ...choices.map(({ id, name }) => el("option", { value: id, selected: id === chosen }, name))];
    });
  };
}

/** Offers the takeover while there is an unreachable voter, whose ID is otherwise "". */
function showTakeover(cluster: Nodes, voter: string, changed: () => Promise<void>): void {
  find("#takeover").hidden = voter === "";
  if (voter === "") return;
  say(find("#takeover-heading"), "takeover.heading", { name: nameOf(cluster.nodes, voter) });
  find("#takeover-open").onclick = async () => (await import("./takeover.ts")).confirmTakeover(cluster, voter, changed);
}
