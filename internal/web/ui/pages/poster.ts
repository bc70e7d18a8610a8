// A printable page with a video's QR code (/poster/UUID). ?access includes the password.
import { privacy } from "../api/lives.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { dateLocale, label, say } from "../i18n.ts";
import { channelName, getChannels } from "../languages/channels.ts";
import { qrCode } from "../qr.ts";
import { loadShareable } from "../sharing/links.ts";
import { wifiCode } from "../sharing/wifi.ts";
import "../words/share.ts";
import { nameTab, part, startMyPage } from "./common.ts";

await startMyPage();
find("#content").hidden = true;

async function show(): Promise<void> {
  const { live, origin, path, access } = await loadShareable(part(2));
  const fragment = new URLSearchParams(location.search).has("access") ? access : "";
  const url = (origin ?? location.origin) + path;
  nameTab(live.name);
  find("#poster-name").textContent = live.name;
  find("#poster-name").classList.toggle("long", live.name.length > 50);
  find("#poster-time").textContent = live.scheduledAt
    ? new Date(live.scheduledAt).toLocaleString(dateLocale(), { dateStyle: "full", timeStyle: "short" })
    : "";
  find("#poster-code").replaceChildren(qrCode(url + fragment));
  find("#poster-url").textContent = url;
  find("#poster-long").hidden = !path.startsWith("/w/") || origin === undefined;
  find("#poster-local").hidden = origin !== undefined;
  for (const id of ["#print", "#wifi", ".poster-sheet"]) find(id).hidden = origin === undefined;
  find("#poster-access").hidden = fragment === "";
  say(find("#poster-scan"), live.privacy === privacy.protected && !fragment ? "poster.scan.password" : "poster.scan");
  const own = document.querySelector(".brand.own");
  find("#poster-brand").replaceChildren(...(own?.cloneNode(true).childNodes ?? []));
  find("#poster-brand").classList.toggle("wordmark", own?.classList.contains("wordmark") === true);
  // Setup names the first channel after the site.
  const channel = live.channel?.displayName ?? "";
  find("#poster-channel").textContent = channel === own?.textContent?.trim() ? "" : channel;
  const names = live.languages ? (await getChannels(live.uuid)).channels.map((c) => channelName(c)) : [];
  find("#poster-languages").hidden = names.length === 0;
  find(".poster-sheet").classList.toggle("with-languages", names.length > 0);
  say(find("#poster-languages"), "languages.poster", { names: names.join(" · ") });
  showWifi();
  find("#content").hidden = false;
}

function showWifi(): void {
  const name = find<HTMLInputElement>("#wifi-name").value;
  const password = find<HTMLInputElement>("#wifi-password").value;
  find("#poster-wifi").hidden = name === "";
  // Android keeps using mobile data on a Wi-Fi without Internet. A hall's own link is plain HTTP.
  find("#poster-offline").hidden = name === "" && !find("#poster-url").textContent?.startsWith("http:");
  find(".poster-sheet").classList.toggle("with-wifi", name !== "");
  const code = qrCode(wifiCode(name, password));
  label(code, "poster.wifi.join");
  find("#poster-wifi-code").replaceChildren(code);
  find("#poster-wifi-name").textContent = name;
  find("#poster-wifi-password").hidden = password === "";
  say(find("#poster-wifi-password"), "poster.wifi.secret", { password });
}

function load(): void {
  showFailure(find("#failure"), undefined);
  show().catch((e: unknown) => showFailure(find("#failure"), e, load));
}

find("#wifi").addEventListener("input", showWifi);
find("#print").addEventListener("click", () => print());
document.addEventListener("shoal:language", load);
load();
