// Admin > Updates: getting a bundle, installing it on the appliances, and the outcome.
import { Failure } from "../api/call.ts";
import {
  type Bundle,
  cancelRollout,
  discardBundle,
  forceRollout,
  getUpdates,
  type Rollout,
  startRollout,
  type UpdateNode,
  type Updates,
} from "../api/updates.ts";
import { button } from "../buttons.ts";
import { confirmed, type Question } from "../confirm.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { bytes, t } from "../i18n.ts";
import { type Kept, keyed } from "../keyed.ts";
import { nodeCard } from "../updates/card.ts";
import { currentNode, isUpdating, stageOf } from "../updates/stage.ts";
import { errorText, nodeName, setText, toFailure } from "../updates/text.ts";
import { startTransfers } from "../updates/transfer.ts";
import { isAdmin, startMyPage, whileSeen } from "./common.ts";

const refreshInterval = 1500; // ms
const duringStream: Question = { title: "updates.force.title", text: "updates.force.text", yes: "updates.force.yes" };

const me = await startMyPage(isAdmin);
const check = me.updateCheck ? await import("../updates/check.ts") : undefined;
let updates: Updates = { self: "", streaming: false, maxSize: 0, nodes: [], rollout: null };
let requests = 0;
let reloadRelease: (() => Promise<unknown>) | undefined;
const result = find("#result");
const busy = () => updates.rollout?.state === "running" || updates.nodes.some(isUpdating);

async function refresh(): Promise<void> {
  const request = ++requests;
  const rolloutBefore = updates.rollout?.state;
  try {
    const latest = await getUpdates();
    if (request !== requests) return; // a later request has the newer status
    updates = latest;
  } catch (e) {
    const restarting = busy() && e instanceof Failure && (e.status === 0 || e.status >= 500);
    if (restarting) setText(find("#status"), t("updates.reconnecting"));
    else showFailure(find("#failure"), e, () => void refresh());
    return;
  }
  showFailure(find("#failure"), undefined);
  show();
  if (rolloutBefore === "running" && updates.rollout?.state !== "running") {
    // The next refresh reports a server that does not respond.
    await reloadRelease?.().catch(reportOutage);
  }
}

function rolloutStatus(rollout: Rollout): string {
  const node = updates.nodes.find((n) => n.id === currentNode(rollout));
  const failed = rollout.steps.find((s) => s.state === "failed");
  const step = node ?? failed;
  return t(`updates.rollout.${rollout.state}`, {
    name: step ? nodeName(updates, step) : "",
    cause: failed?.error ? errorText(toFailure(failed.error)) : "",
    stage: t(`updates.stage.${node ? stageOf(node, rollout).name : "starting"}`),
  });
}

function bundleRow(holder: string, bundle: Bundle): Kept<unknown> {
  const upToDate = () => updates.nodes.every((n) => n.board !== bundle.board || n.version === bundle.version);
  const name = el("span", { class: "row-name", id: `bundle-${holder}` });
  const details = el("p", { class: "facts" });
  const install = button(upToDate() ? "updates.reinstall" : "updates.install", "strong install", result, async () => {
    const force = updates.streaming;
    const args = { version: bundle.version };
    const usual: Question = {
      title: "updates.install.title",
      text: "updates.install.text",
      args,
      yes: "updates.install",
    };
    if (!(await confirmed(force ? duringStream : usual))) return;
    await startRollout(bundle.sha256, force, upToDate());
    await refresh();
  });
  const discard = button("updates.discard", "discard", result, () => discardBundle(holder).then(refresh));
  const actions = el("div", { class: "actions", role: "group", "aria-labelledby": name.id }, install, discard);
  return {
    node: el("li", { class: "row" }, el("div", { class: "row-text" }, name, details), actions),
    update: () => {
      setText(name, t("updates.bundle", { version: bundle.version, board: bundle.board }));
      setText(details, t("updates.bundle.verified", { size: bytes(bundle.size) }));
    },
  };
}

const showBundles = keyed<[string, Bundle]>(
  find("#bundles ul"),
  ([holder, bundle]) => holder + bundle.sha256,
  ([holder, bundle]) => bundleRow(holder, bundle),
);
const showNodes = keyed<UpdateNode>(
  find("#nodes"),
  (n) => n.id,
  (n) => nodeCard(n.id, () => updates),
);
const showTransfers = startTransfers(() => updates, refresh);
const force = button("updates.force", "danger", result, async () => {
  if (await confirmed(duringStream)) await forceRollout().then(refresh);
});
const cancel = button("updates.cancel", "", result, () => cancelRollout().then(refresh));
force.id = "force";
cancel.id = "cancel";
find("#rollout-actions").append(force, cancel);

function show(): void {
  const { nodes, rollout } = updates;
  const focused = document.activeElement;
  const appliances = nodes.some((n) => n.status !== "not_appliance");
  if (check) reloadRelease ??= check.startCheck(me.appliance === true, appliances);
  find("#none").hidden = appliances || me.updateCheck === true;
  find("#updates").hidden = !appliances;

  find("#rollout-heading").hidden = !rollout;
  find("#rollout").classList.toggle("sheet", rollout !== null);
  setText(find("#rollout-heading"), t("updates.rollout", { version: rollout?.version ?? "" }));
  setText(find("#status"), rollout ? rolloutStatus(rollout) : "");
  find("#rollout-actions").hidden = rollout?.state !== "running";
  force.hidden = !nodes.some((n) => n.waiting === "stream");

  const bundles = nodes.flatMap((n): [string, Bundle][] => (n.bundle ? [[n.id, n.bundle]] : []));
  showBundles(bundles);
  find("#bundles").hidden = busy() || bundles.length === 0;
  find("#get").hidden = busy() || !nodes.some((n) => n.status === "ready");
  find("#release-board").hidden = find("#get").hidden; // it refers to a button there
  showTransfers();
  showNodes(nodes);
  // Keep the keyboard's position on the page when its control disappears.
  if (focused && (!focused.isConnected || focused.closest("[hidden]"))) find("#heading").focus();
}

document.addEventListener("shoal:language", show);
whileSeen(refreshInterval, refresh);
