// A server's public URL, HTTPS, federation and optional listeners.

import { Failure } from "../api/call.ts";
import {
  checkPublicUrl,
  confirmNetworkSettings,
  getNetworkSettings,
  type NetworkChange,
  type NetworkSettings,
  type Reachability,
} from "../api/network.ts";
import { button, outcome, words } from "../buttons.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { onSubmit, showFilled } from "../form.ts";
import { t } from "../i18n.ts";
import { applyNetwork, confirmIfReachable, notListening } from "../network/apply.ts";
import { NetworkForm } from "../network/form.ts";
import { reveal } from "../parts/reveal.ts";
import { technicalDetails } from "./details.ts";
import { summarize } from "./summary.ts";
import "../words/network.ts";
import { whileSeen } from "../pages/common.ts";

const refreshInterval = 5000; // ms

const node = new URLSearchParams(location.search).get("node") ?? "";
const element = find<HTMLFormElement>("#network-form");
const form = new NetworkForm(element);
const progress = find("#network-progress");
/** What the fields were filled with. */
let filled: NetworkSettings | undefined;
let check: Reachability | undefined;
let applying = false;
let needsCheck = false;

/** The check makes the server contact its public URL, so it waits until the result can be seen. */
function checkIfOpen(): void {
  if (!needsCheck || !find<HTMLDetailsElement>("#address").open) return;
  needsCheck = false;
  checkPublicUrl(node).then((result) => {
    check = result;
    if (filled) form.showStates(filled, check);
  }, reportOutage);
}

function show(settings: NetworkSettings): void {
  const restarted = settings.boot !== filled?.boot;
  if (restarted) form.fill(settings);
  if (restarted && settings.protocols.some(({ error }) => error)) reveal(find("#protocols"));
  if (restarted || settings.https.ready !== filled?.https.ready) {
    check = undefined;
    needsCheck = true;
    checkIfOpen();
  }
  filled = settings;
  form.showStates(settings, check);
  showUndone(settings);
  showSummary(settings);
  find("#network-restored").hidden = !settings.restored;
  const { confirmWithin, https, publicUrl } = settings;
  if (confirmWithin === 0) progress.hidden = true;
  else if (https.mode === "public" && !https.ready) showProgress(words("p", "network.confirm.certificate"));
  else showProgress(...continueAt(publicUrl.active || location.origin));
}

function showSummary({ publicUrl, https, protocols, restored }: NetworkSettings): void {
  const hasProblem = https.failed || protocols.some(({ error }) => error) || Boolean(restored);
  summarize(
    "#address",
    () => [
      publicUrl.active || t("reach.noUrl"),
      https.ready && t("network.https"),
      ...protocols.filter(({ on }) => on).map(({ name }) => t(`network.name.${name}`)),
      hasProblem && t("summary.problem"),
    ],
    hasProblem,
  );
}

function showUndone({ undone }: NetworkSettings): void {
  const notice = find("#network-undone");
  const isNew = undone && notice.hidden;
  notice.hidden = !undone;
  refill(notice, undone ?? null, () => {
    if (!undone) return [];
    const result = outcome();
    const dismiss = button("network.dismiss", "", result, async () => {
      await confirmNetworkSettings(node);
      await refresh();
      find("#heading").focus();
    });
    const detail = undone.detail ? [technicalDetails(undone.detail)] : [];
    return [words("p", `error.undone_${undone.reason}`), ...detail, dismiss, result];
  });
  if (isNew) notice.scrollIntoView({ block: "nearest" });
}

function showProgress(...content: HTMLElement[]): void {
  const texts = content.map((part) => part.textContent);
  const isNew = progress.hidden || progress.textContent !== texts.join("");
  refill(progress, texts, () => content);
  progress.hidden = false;
  if (isNew) progress.scrollIntoView({ block: "nearest" });
}

/** Asks the admin to open this page at another origin, which confirms the change. */
function continueAt(origin: string): HTMLElement[] {
  const href = `${origin}${location.pathname}${location.search}#address`;
  return [words("p", "network.confirm"), el("p", {}, el("a", { id: "network-continue", href }, origin))];
}

/** Returns the origin to continue at if a change takes away this page's HTTPS. */
function originAfter({ https: next, publicUrl }: NetworkChange, now: NetworkSettings): string | undefined {
  if (!next || node !== "" || location.protocol !== "https:" || Number(location.port || 443) !== now.https.port) return;
  if (next.mode === "public") return publicUrl ?? now.publicUrl.value;
  const [scheme, port] = next.mode === "off" ? ["http", now.httpPort] : ["https", next.port ?? now.https.port];
  return new URL(`${scheme}://${location.hostname}:${port}`).origin;
}

async function refresh(): Promise<void> {
  const settings = await confirmIfReachable(await getNetworkSettings(node));
  if (!applying) show(settings);
}

onSubmit(element, {
  send: async () => {
    if (!filled) return undefined;
    const change = form.change(filled);
    const origin = originAfter(change, filled);
    const onRestart = () => {
      find("#network-undone").hidden = true;
      showProgress(words("p", "network.restarting"), ...(origin ? continueAt(origin) : []));
    };
    applying = true;
    try {
      const settings = await applyNetwork(change, { node, onRestart });
      if (!settings) throw new Failure(409, "", "restart_interrupts", 0); // the admin has declined
      show(settings);
      if (settings.confirmWithin > 0) return undefined;
      if (settings.https.failed || settings.protocols.some(({ error }) => error)) throw notListening();
      return "form.saved";
    } catch (e) {
      progress.hidden = true;
      if (!(e instanceof Failure && e.code.startsWith("undone_"))) throw e;
      show(await getNetworkSettings(node)); // which reports the undo
      return undefined;
    } finally {
      applying = false;
    }
  },
  explain: ({ code }) => (code === "not_listening" ? { key: "network.failed.saved" } : undefined),
});

find("#network-restored button").addEventListener("click", () => {
  if (filled?.restored) form.suggest(filled.restored, filled.protocols);
  reveal(find("#protocols"));
});

find("#address").addEventListener("toggle", checkIfOpen);
await showFilled(element, refresh);
whileSeen(refreshInterval, async () => {
  if (!applying) await refresh();
});
