// What the relay's page, its setup form and the admin's panel share.
import { ignoreFailure } from "../api/call.ts";
import type { Reachability, RelaySettings } from "../api/relays.ts";
import { checkbox, worded } from "../controls.ts";
import { el, refill } from "../dom.ts";
import { type Key, language, say, t } from "../i18n.ts";
import "../words/relay.ts";

export const defaultPort = 8190;

export function showFigures(list: HTMLElement, figures: [Key, string][]): void {
  refill(list, [figures, language()], () =>
    figures.map(([name, value]) => el("div", {}, worded("dt", name), el("dd", {}, value))),
  );
}

/** Says whether phones can reach a relay. It writes only changes, because a live region repeats every write. */
export function showReachability(line: HTMLElement, { ipv4 }: Reachability): void {
  const state = ipv4 === "absent" ? "unknown" : ipv4;
  if (line.getAttribute("data-reach") === state) return;
  line.setAttribute("data-reach", state);
  line.className = { open: "outcome good", closed: "outcome bad", unknown: "hint" }[state];
  say(line, `relay.reach.${state}`);
}

export function portFigures({ port, ipv6, randomPort }: Reachability): [Key, string][] {
  if (!port) return [];
  return [
    ["relay.port", randomPort ? t("relay.port.random", { port: String(port) }) : String(port)],
    ["relay.ipv6", t(`relay.ipv6.${ipv6}`)],
  ];
}

function row(name: Key, hint: Key, input: HTMLElement): HTMLElement {
  input.setAttribute("aria-describedby", `${input.id}-hint`);
  return el(
    "div",
    { class: "form-row" },
    worded("label", name, { for: input.id }),
    input,
    worded("p", hint, { class: "hint", id: `${input.id}-hint` }),
  );
}

/** Builds a form for a relay's settings. The upload limit is in bit/s. */
export function settingsForm(
  initial: { uploadLimit: number; port: number; mapPort: boolean },
  ...buttons: HTMLElement[]
) {
  const invitation = el("textarea", {
    id: "relay-invitation",
    name: "invitation",
    rows: "4",
    maxlength: "5000",
    required: true,
    autocapitalize: "none",
    spellcheck: "false",
  });
  const limit = el("input", {
    id: "relay-limit",
    name: "uploadLimit",
    type: "number",
    min: "1",
    max: "10000",
    step: "any",
    required: true,
    inputmode: "decimal",
    value: String(initial.uploadLimit / 1e6),
  });
  const port = el("input", {
    id: "relay-port",
    name: "port",
    type: "number",
    min: "1024",
    max: "65535",
    required: true,
    inputmode: "numeric",
    value: String(initial.port),
  });
  const mapPort = checkbox("relay.map", "relay-map");
  mapPort.input.checked = initial.mapPort;
  const form = el(
    "form",
    { id: "relay-form", class: "form sheet", autocomplete: "off" },
    row("relay.invitation", "relay.invitation.hint", invitation),
    row("relay.limit.field", "relay.limit.hint", limit),
    row("relay.port", "relay.port.hint", port),
    mapPort.row,
    el("div", { class: "form-actions" }, ...buttons),
  );
  const read = (): RelaySettings => ({
    invitation: invitation.value,
    uploadLimit: Math.round(Number(limit.value) * 1e6),
    port: Number(port.value),
    mapPort: mapPort.input.checked,
  });
  return { form, invitation, read };
}

/** Opens a page as soon as the restarted server passes a check. */
export async function openWhen(ready: () => Promise<unknown>, page: string): Promise<void> {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, 1000));
    const hasRestarted = await ready().then(() => true, ignoreFailure);
    if (hasRestarted) return location.assign(page);
  }
}
