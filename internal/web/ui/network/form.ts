// The form of Reach people at home > Address and protocols.
import type { NetworkChange, NetworkSettings, Protocol, Reachability } from "../api/network.ts";
import { checkbox, worded } from "../controls.ts";
import { el, find, refill } from "../dom.ts";
import { field } from "../form.ts";
import { label, say, t } from "../i18n.ts";
import { federationState, httpsState, protocolState, urlState } from "./states.ts";

const portOf = (input: HTMLInputElement, current: number) =>
  input.value === "" || Number(input.value) === current ? {} : { port: Number(input.value) };

function showState(place: HTMLElement, state: unknown, line: () => (HTMLElement | false)[]): void {
  refill(place, state, () => line().filter((part) => part !== false));
}

function protocolRow({ name, tcp, udp }: Protocol) {
  const id = `protocol-${name}`;
  const { row, input: on } = checkbox(`network.name.${name}`, id);
  on.setAttribute("aria-describedby", `${id}-state ${id}-hint`);
  const port = el("input", { type: "number", name, id: `${id}-port`, min: "1", max: "65535", inputmode: "numeric" });
  label(port, "network.port", { name: t(`network.name.${name}`) });
  const transport = el("span", { class: "hint" }, [tcp && "TCP", udp && "UDP"].filter(Boolean).join(" + "));
  const state = el("div", { id: `${id}-state`, class: "field-state" });
  const hint = worded("p", `network.use.${name}`, { id: `${id}-hint`, class: "hint" });
  const head = el("div", { class: "protocol-head" }, row, transport, port);
  find("#protocols").append(el("div", { class: "form-row protocol" }, head, state, hint));
  return { on, port, state };
}

export class NetworkForm {
  private readonly url: HTMLInputElement;
  private readonly mode: HTMLSelectElement;
  private readonly port: HTMLInputElement;
  private readonly email: HTMLInputElement;
  private readonly federation: HTMLInputElement;
  private readonly rows = new Map<string, ReturnType<typeof protocolRow>>();
  private activeMode = "";

  constructor(form: HTMLFormElement) {
    this.url = field(form, "publicUrl");
    this.mode = field(form, "mode");
    this.port = field(form, "https");
    this.email = field(form, "email");
    this.federation = field(form, "federation");
    this.mode.addEventListener("change", () => this.showMode());
  }

  private row(protocol: Protocol): ReturnType<typeof protocolRow> {
    const row = this.rows.get(protocol.name) ?? protocolRow(protocol);
    this.rows.set(protocol.name, row);
    return row;
  }

  private showMode(): void {
    const mode = this.mode.value as NetworkSettings["https"]["mode"];
    find("#https-port-row").hidden = mode === "off";
    find("#https-email-row").hidden = mode !== "public";
    find("#https-state").hidden = mode !== this.activeMode;
    say(find("#https-hint"), `network.mode.${mode}`);
  }

  /** Replaces the fields' values. */
  fill({ publicUrl, https, federation, protocols }: NetworkSettings): void {
    this.url.value = publicUrl.value;
    this.url.disabled = publicUrl.lockedBy !== "";
    this.mode.value = this.activeMode = https.mode;
    this.port.value = https.port ? String(https.port) : "";
    this.email.value = https.email;
    this.mode.disabled = this.port.disabled = this.email.disabled = https.lockedBy !== "";
    this.federation.checked = federation.on;
    this.federation.disabled = federation.lockedBy !== "";
    for (const protocol of protocols) {
      const { on, port } = this.row(protocol);
      on.checked = protocol.on;
      port.value = protocol.port ? String(protocol.port) : "";
      on.disabled = port.disabled = protocol.lockedBy !== "";
    }
    this.showMode();
  }

  /** Puts a restored backup's settings into the fields that are not locked. */
  suggest(restored: NonNullable<NetworkSettings["restored"]>, protocols: Protocol[]): void {
    if (!this.url.disabled) this.url.value = restored.publicUrl;
    if (!this.federation.disabled) this.federation.checked = restored.federation;
    if (!this.mode.disabled) {
      this.mode.value = restored.httpsMode;
      this.email.value = restored.email;
      if (restored.httpsPort) this.port.value = String(restored.httpsPort);
    }
    for (const protocol of protocols.filter(({ lockedBy }) => !lockedBy)) {
      const { on, port } = this.row(protocol);
      const old = restored.protocols.find(({ name }) => name === protocol.name);
      on.checked = old !== undefined;
      if (old?.port) port.value = String(old.port);
    }
    this.showMode();
  }

  /** Shows what works, and leaves the fields alone. */
  showStates({ publicUrl, https, federation, protocols }: NetworkSettings, check?: Reachability): void {
    showState(find("#public-url-state"), [publicUrl, check], () => urlState(publicUrl, check));
    showState(find("#https-state"), https, () => httpsState(https));
    showState(find("#federation-state"), [federation, check], () => federationState(federation, check));
    for (const p of protocols) showState(this.row(p).state, p, () => protocolState(p));
  }

  /** Returns the differences between the fields and the settings that they were filled with. */
  change({ publicUrl, https, federation, protocols }: NetworkSettings): NetworkChange {
    const change: NetworkChange = {};
    const url = this.url.value.trim();
    if (url !== publicUrl.value) change.publicUrl = url === "" || url.includes("://") ? url : `https://${url}`;
    if (this.federation.checked !== federation.on) change.federation = this.federation.checked;
    const mode = this.mode.value as NetworkSettings["https"]["mode"];
    const port = portOf(this.port, https.port);
    const email = mode === "public" ? this.email.value.trim() : "";
    if (mode !== "files" && !https.lockedBy && (mode !== https.mode || "port" in port || email !== https.email))
      change.https = { mode, email, ...port };
    change.protocols = protocols.flatMap((p) => {
      const { on, port } = this.row(p);
      const moved = on.checked ? portOf(port, p.port) : {};
      return on.checked !== p.on || "port" in moved ? [{ name: p.name, on: on.checked, ...moved }] : [];
    });
    return change;
  }
}
