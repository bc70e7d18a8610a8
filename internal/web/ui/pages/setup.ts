// The first set-up: what the admin is asked once.
import { ignoreFailure } from "../api/call.ts";
import { getNode } from "../api/lives.ts";
import { find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { addReveal, field, onSubmit } from "../form.ts";
import { startChooser } from "../setup/chooser.ts";
import { createFirstStation, setUpSite } from "../setup/site.ts";
import { offerStoredBackup } from "../setup/stored.ts";
import "../words/errors.ts";
import "../words/login.ts";
import { isAdmin, startMyPage } from "./common.ts";

const me = await startMyPage(isAdmin);
const form = find<HTMLFormElement>("#setup-form");
const password = field(form, "password");
addReveal(password);
field(form, "username").value = me.username;
// Who has a password of their own choice need not choose again.
find("#setup-password").hidden = !me.mustChange;
password.disabled = !me.mustChange;

const instanceName = field(form, "instanceName");
form.hidden = true; // until onSubmit handles it, Enter would reload the page
const node = await getNode().catch(ignoreFailure);
find("#setup-again").hidden = node?.setUp !== true;
form.hidden = node?.setUp === true;
if (node && node.name !== "Shoal") instanceName.value = node.name;
const purpose = form.hidden ? undefined : startChooser(me, form);
if (purpose) offerStoredBackup().catch(reportOutage);
// A node that its cluster rejects is set up, but must join again.
if (form.hidden && location.hash === "#join") {
  const { rejoinForm } = await import("../setup/join.ts");
  find("#setup-again").replaceWith(await rejoinForm());
}

/** Turns on those of the protocols that are off, unless that would interrupt a stream. */
async function openProtocols(names: string[]): Promise<void> {
  if (names.length === 0) return;
  const [{ getNetworkSettings }, { applyNetwork }] = await Promise.all([import("../api/network.ts"), import("../network/apply.ts")]);
  const { protocols, streams } = await getNetworkSettings();
  const off = protocols.filter((p) => names.includes(p.name) && !p.on && !p.lockedBy);
  if (off.length === 0 || streams > 0) return;
  await applyNetwork(
    { protocols: off.map((p) => ({ name: p.name, on: true })) },
    { onRestart: () => (find("#setup-restart").hidden = false) },
  );
}

onSubmit(form, {
  send: async () => {
    const name = instanceName.value.trim();
    await setUpSite(me, {
      instanceName: name,
      short: node?.short ?? "",
      ...(me.mustChange ? { password: password.value } : {}),
      replays: true,
      events: purpose?.()?.id === "event",
    });
    await import("../brand/offer.ts").then((m) => m.scheduleBrandingOffer(), ignoreFailure);
    const { protocols = [], next = "/studio" } = purpose?.() ?? {};
    // The setup is complete by now, and the studio offers a protocol that is still off.
    await openProtocols(protocols).catch(ignoreFailure);
    const station = purpose?.()?.id === "radio" && (await createFirstStation(name).catch(ignoreFailure));
    location.assign(station || next);
  },
});
