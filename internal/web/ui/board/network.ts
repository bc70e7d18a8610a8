// The network settings form of the Board page.
import { summarize } from "../admin/summary.ts";
import { getNetwork, type Network, type NetworkChange, setNetwork } from "../api/board.ts";
import { Failure } from "../api/call.ts";
import { confirmed } from "../confirm.ts";
import { find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { addReveal, entries, field, Mistake, onSubmit, showFilled } from "../form.ts";
import { known, say } from "../i18n.ts";
import { networkFigures, showFigures } from "./figures.ts";

const textFields = [
  "name",
  "wifiName",
  "wifiCountry",
  "address",
  "gateway",
  "accessPointMode",
  "accessPointName",
] as const;

/** Fills in the form and returns a function that refreshes the network's state, but not the fields. */
export async function startNetwork(node: string): Promise<() => Promise<void>> {
  const form = find<HTMLFormElement>("#network-form");
  const input = (name: string) => field(form, name);
  let stored: Network | undefined;

  const showState = (n: Network) => {
    showFigures(find("#interfaces"), networkFigures(n));
    summarize("#network", () => [n.name, ...n.interfaces.map(({ addresses }) => addresses[0])]);
  };
  /** The stored Wi-Fi password belongs to the stored network name. */
  const canKeep = (kind: "wifi" | "accessPoint") =>
    kind === "wifi"
      ? stored?.hasWifiPassword && stored.wifiName === input("wifiName").value
      : stored?.hasAccessPointPassword;

  function showRelevantFields(): void {
    find("#static-fields").hidden = input("addressMode").value !== "static";
    find("#wifi-fields").hidden = input("wifiName").value === "";
    find("#accessPoint-fields").hidden = input("accessPointMode").value === "off";
    for (const kind of ["wifi", "accessPoint"] as const) {
      find(`#${kind}-password-row`).hidden = input(`${kind}Open`).checked;
      input(`${kind}Password`).required = !canKeep(kind);
      say(find(`#${kind}-password-hint`), canKeep(kind) ? "board.password.keep" : "board.password.hint");
    }
  }

  function fill(n: Network): void {
    stored = n;
    for (const name of textFields) input(name).value = n[name];
    input("dns").value = n.dns.join(", ");
    input("addressMode").value = n.address === "" ? "dhcp" : "static";
    input("wifiPassword").value = input("accessPointPassword").value = "";
    input("wifiOpen").checked = n.wifiName !== "" && !n.hasWifiPassword;
    input("accessPointOpen").checked = !n.hasAccessPointPassword;
    for (const group of form.querySelectorAll<HTMLElement>(".wireless")) group.hidden = n.wifiState === "absent";
    showRelevantFields();
    showState(n);
  }

  function read(): NetworkChange {
    const trimmed = (name: string) => input(name).value.trim();
    const isStatic = input("addressMode").value === "static";
    const password = (kind: string) =>
      input(`${kind}Open`).checked ? "" : input(`${kind}Password`).value || undefined;
    const wifiName = input("wifiName").value; // a network's name can begin or end with a space
    return {
      name: trimmed("name").toLowerCase(),
      address: isStatic ? trimmed("address") : "",
      gateway: isStatic ? trimmed("gateway") : "",
      dns: entries(input("dns").value, /[\s,;]/),
      wifiName,
      wifiPassword: wifiName === "" ? "" : password("wifi"),
      wifiCountry: trimmed("wifiCountry").toUpperCase(),
      accessPointMode: input("accessPointMode").value,
      accessPointName: input("accessPointName").value,
      accessPointPassword: password("accessPoint"),
    };
  }

  async function send(_: unknown, keepUnsaved: () => void): Promise<void> {
    if (!(await confirmed({ title: "board.network.title", text: "board.network.text", yes: "board.network.apply" })))
      return keepUnsaved();
    try {
      const saved = await setNetwork(node, read());
      fill(saved);
      const result = find(".outcome", form);
      result.classList.add("good");
      say(result, "board.network.saved", { name: saved.name });
    } catch (e) {
      const name = e instanceof Failure ? e.fields.find((name) => form.elements.namedItem(name)) : undefined;
      const key = `board.invalid.${name}`;
      throw name && known(key) ? new Mistake(input(name), key) : e;
    }
  }

  addReveal(input("wifiPassword"));
  addReveal(input("accessPointPassword"));
  form.addEventListener("input", showRelevantFields);
  onSubmit(form, { send });
  find("#network").hidden = false;
  await showFilled(form, async () => fill(await getNetwork(node)));
  return () => getNetwork(node).then(showState, reportOutage);
}
