// Makes a server behind a home router reachable, and certifies a name for its hall.

import { Failure } from "../api/call.ts";
import {
  changeInternet,
  checkInternetLine,
  getInternet,
  getNetworkSettings,
  type Internet,
  type NetworkChange,
  type NetworkSettings,
} from "../api/network.ts";
import { button, outcome, words } from "../buttons.ts";
import { confirmed } from "../confirm.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { onSubmit, showFilled } from "../form.ts";
import { type Key, say, t } from "../i18n.ts";
import { applyNetwork, notListening } from "../network/apply.ts";
import {
  hallState,
  hasFailed,
  type Lines,
  lineState,
  nameState,
  portState,
  proofState,
  usesState,
} from "../network/internet-states.ts";
import { probeUrl } from "../network/probe.ts";
import { federationState } from "../network/states.ts";
import { markSaved } from "../parts/form-edits.ts";
import { qrCode } from "../qr.ts";
import { showNodeTabs } from "./nodetabs.ts";
import { showReach } from "./reach.ts";
import { summarize } from "./summary.ts";
import "../words/internet.ts";
import { whileSeen } from "../pages/common.ts";

const refreshInterval = 2000; // ms

const node = new URLSearchParams(location.search).get("node") ?? "";
const provider = find<HTMLSelectElement>("#dns-provider");
const name = find<HTMLInputElement>("#dns-name");
const token = find<HTMLInputElement>("#dns-token");
const updateUrl = find<HTMLInputElement>("#dns-url");
const password = find<HTMLInputElement>("#open-password");
const federate = find<HTMLInputElement>("#federate");
const forgetOutcome = outcome();
const forget = button("internet.name.forget", "", forgetOutcome, forgetName);
// The forms are hidden until both are loaded.
let state: Internet;
let network: NetworkSettings;
let lastRefresh = 0;
let lastShown = 0;

const publicUrl = () => `https://${state.public.name}`;
const webrtc = () => network.protocols.find((protocol) => protocol.name === "webrtc");
const turnOnWebRTC: NetworkChange = { protocols: [{ name: "webrtc", on: true }] };

function showLines(selector: string, lines: Lines): void {
  const shown = lines.filter((line) => line !== false);
  const texts = shown.map((line) => line.textContent);
  refill(find(selector), texts, () => shown);
}

function showProvider(): void {
  find("#dns-token-row").hidden = provider.value !== "desec";
  find("#dns-url-row").hidden = provider.value === "desec";
}

/** Offers the other ways below the step that shows that this one may not work. */
function showAlternatives(): void {
  const list = find("#alternatives");
  const isBehindNAT = state.line?.kind === "carrier" || state.line?.kind === "nested";
  const proofFailed = state.public.certificateError !== "" && state.public.addressError === "";
  const step = find(isBehindNAT ? "#line-state" : "#proof-retry");
  if (step.nextElementSibling !== list) step.after(list);
  list.hidden = !isBehindNAT && !proofFailed;
}

function showPort(): void {
  const isOpen = state.public.on;
  const hasOwnCertificate = network.https.mode === "public" || network.https.mode === "files";
  const canOpen = state.provider !== "none" && !hasOwnCertificate && state.line?.kind !== "carrier";
  find("#own-certificate").hidden = !hasOwnCertificate;
  find("#port-form").hidden = !canOpen && !isOpen;
  find("#open-password-row").hidden = isOpen;
  say(find("#port-toggle"), isOpen ? "internet.close" : "internet.open");
  find("#port-toggle").classList.toggle("strong", !isOpen);
  showLines("#port-state", portState(state, network.https.port));
  const port = String(webrtc()?.port);
  say(find("#open-ports"), "internet.open.ports", { port });
  say(find("#udp-question"), "internet.udp.ask", { port });
  find("#udp-offer").hidden = state.webrtc.port !== "unasked" && state.webrtc.port !== "off";
}

function showProof(): void {
  const url = publicUrl();
  const { on, valid } = state.public;
  find("#proof-form").hidden = !on;
  find("#proof-retry").hidden = !hasFailed(state.public);
  showLines("#proof-state", proofState(state));
  showLines("#proof-uses", usesState(state));
  const href = probeUrl(url, state.webrtc.externalPort);
  refill(find("#proof-link"), [valid, href], () =>
    valid ? [words("p", "internet.proof.phone"), qrCode(href), el("a", { href }, url)] : [],
  );
  const isAdopted = network.publicUrl.active === url;
  find("#adopt-form").hidden = !valid;
  showLines("#adopt-state", [words("p", isAdopted ? "internet.adopt.done" : "internet.adopt.hint", { url })]);
  const showsFederation = isAdopted || network.federation.lockedBy !== "";
  showLines("#federate-state", showsFederation ? federationState(network.federation) : []);
}

function showHall(): void {
  const { on, valid, name: hallName } = state.hall;
  const hasProblem = on && (hasFailed(state.hall) || state.hallBlocked);
  find("#hall-https").hidden = false;
  summarize(
    "#hall-https",
    () => [
      on ? hallName : t("summary.off"),
      on && !valid && t("network.https.waiting"),
      hasProblem && t("summary.problem"),
    ],
    hasProblem,
  );
  showLines("#hall-state", hallState(state));
  find("#hall-actions").hidden = state.provider !== "desec";
  say(find("#hall-toggle"), state.hall.on ? "internet.hall.off" : "internet.hall.on");
  find("#hall-retry").hidden = !state.hall.on || !(hasFailed(state.hall) || state.hallBlocked);
}

async function refresh(): Promise<void> {
  const current = ++lastRefresh;
  const replies = await Promise.all([getInternet(node), getNetworkSettings(node)]);
  if (current < lastShown) return;
  lastShown = current;
  [state, network] = replies;
  showLines("#line-state", lineState(state));
  showAlternatives();
  showLines("#name-state", nameState(state));
  name.readOnly = state.provider !== "none";
  forget.hidden = state.provider === "none";
  showPort();
  showProof();
  showHall();
  showReach(state, network);
}

async function fill(): Promise<void> {
  await refresh();
  provider.value = state.provider === "url" ? "url" : "desec";
  name.value = state.public.name;
  token.value = "";
  updateUrl.value = "";
  const { on, status, lockedBy } = network.federation;
  federate.disabled = lockedBy !== "";
  federate.checked = federate.disabled ? on : status === "active";
  showProvider();
}

/** Shows a note in a form while a slow action runs. */
async function withNote<T>(form: string, key: Key, action: () => Promise<T>): Promise<T> {
  const note = words("p", key, undefined, "hint");
  note.setAttribute("role", "status");
  find(form).append(note);
  return action().finally(() => note.remove());
}

async function restartWith(form: string, change: NetworkChange): Promise<void> {
  const settings = await withNote(form, "network.restarting", () => applyNetwork(change, { node }));
  if (!settings) throw new Failure(409, "", "restart_interrupts", 0); // the admin has declined
}

async function requireHTTPS(form: string): Promise<void> {
  if (network.https.failed) throw notListening();
  if (network.https.mode === "off") await restartWith(form, { https: { mode: "local" } });
}

/** Turns on HTTPS and WebRTC with one restart. Without WebRTC, the line still opens for viewers. */
async function prepareToOpen(): Promise<void> {
  if (webrtc()?.on === false && webrtc()?.lockedBy === "") {
    const needsHTTPS = network.https.mode === "off";
    try {
      await restartWith("#port-form", needsHTTPS ? { ...turnOnWebRTC, https: { mode: "local" } } : turnOnWebRTC);
    } catch (error) {
      if (needsHTTPS && error instanceof Failure && error.code === "restart_interrupts") throw error;
    }
    await refresh();
  }
  await requireHTTPS("#port-form");
}

async function openUDPPort(): Promise<void> {
  if (webrtc()?.error) throw notListening();
  if (state.webrtc.port === "off") await restartWith("#port-form", turnOnWebRTC);
  await changeInternet(node, { webrtc: true });
}

async function toggleAccess(): Promise<void> {
  const open = !state.public.on;
  if (open) await prepareToOpen();
  await changeInternet(node, { open, password: password.value });
  password.value = "";
}

async function forgetName(): Promise<void> {
  const question = {
    title: "internet.name.forget",
    text: "internet.name.warning",
    yes: "internet.name.forget",
  } as const;
  if (!(await confirmed(question))) return;
  if (network.publicUrl.value === publicUrl() && state.port !== "unused" && network.publicUrl.lockedBy === "") {
    await restartWith("#name-form", { publicUrl: "" });
  }
  await changeInternet(node, { name: "" });
  await fill();
  markSaved(find("#name-form"));
  name.focus();
}

function onStep(form: string, action: (pressed: HTMLElement | null) => Promise<unknown>): void {
  onSubmit(find(form), {
    send: async (pressed) => {
      await action(pressed);
      await refresh();
    },
  });
}

find("#name-form .form-actions").append(forget, forgetOutcome);
say(find("#dns-url-hint"), "internet.url.hint", { placeholder: "{ip}" });
provider.addEventListener("change", showProvider);

onStep("#line-form", () => withNote("#line-form", "internet.port.asking", () => checkInternetLine(node)));
onSubmit(find("#name-form"), {
  send: async () => {
    const secret = provider.value === "desec" ? { token: token.value } : { updateUrl: updateUrl.value };
    await changeInternet(node, { name: name.value, ...secret });
    await fill();
  },
  done: "form.saved",
});
onStep("#port-form", async (pressed) => {
  // Enter in the password field presses the form's first button, even while that is hidden.
  await (state.public.on && pressed?.id === "udp-open" ? openUDPPort() : toggleAccess());
  find("#port-toggle").focus();
});
onStep("#proof-form", async () => {
  await changeInternet(node, { retry: true });
  find("#proof-heading").focus();
});
onStep("#adopt-form", () => {
  const change: NetworkChange = {};
  if (network.publicUrl.active !== publicUrl()) change.publicUrl = publicUrl();
  if (!federate.disabled) change.federation = federate.checked;
  return restartWith("#adopt-form", change);
});
onStep("#hall-form", async (pressed) => {
  const change = pressed?.id === "hall-retry" ? { retry: true } : { hall: !state.hall.on };
  if (change.hall) await requireHTTPS("#hall-form");
  await changeInternet(node, change);
  find("#hall-toggle").focus();
});

showNodeTabs(find("#internet-nodes"), node).catch(reportOutage);
await showFilled(find("#internet-steps"), fill);
whileSeen(refreshInterval, refresh);
