// A printable page with the QR code of the whole event (/poster) or of one video (/poster/UUID).
// ?access includes the video's password.
import { watchUrl } from "../address.ts";
import { getUpcoming } from "../api/events.ts";
import { getLives, getNode, privacy } from "../api/lives.ts";
import { find } from "../dom.ts";
import { mergeStreams, summarizeEvent } from "../event/summary.ts";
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

/** Longer lists of rooms would not fit on the sheet. */
const maxRoomsLength = 180;
const brand = document.querySelector(".brand.own");

function showHeading(name: string, time: string, subtitle: string): void {
  nameTab(name);
  find("#poster-name").textContent = name;
  find("#poster-name").classList.toggle("long", name.length > 50);
  find("#poster-time").textContent = time;
  find("#poster-channel").textContent = subtitle;
  find("#poster-channel").classList.toggle("long", subtitle.length > 80);
}

/** Without an origin, other devices cannot reach the site. */
function showCode(origin: string | undefined, path: string, fragment = ""): void {
  const url = (origin ?? location.origin) + path;
  find("#poster-code").replaceChildren(qrCode(url + fragment));
  find("#poster-url").textContent = url;
  find("#poster-local").hidden = origin !== undefined;
  for (const id of ["#print", "#wifi", ".poster-sheet"]) find(id).hidden = origin === undefined;
}

async function showEvent(): Promise<void> {
  const [site, waiting, running] = await Promise.all([getNode(), getUpcoming(), getLives()]);
  const { dates, rooms } = summarizeEvent(mergeStreams(waiting, running));
  showHeading(site.name, dates, site.short ?? "");
  const address = watchUrl(new URL(location.href), "", site);
  const hasOtherFrontPage = !find('.bottom [href="/streams"]').hidden;
  showCode(address && new URL(address).origin, hasOtherFrontPage ? "/streams" : "");
  say(find("#poster-scan"), rooms.some((room) => room.lineup) ? "poster.scan.program" : "poster.scan");
  const logo = brand?.querySelector(".logo");
  if (logo) find("#poster-brand").replaceChildren(logo.cloneNode());
  const names = rooms.map(({ name }) => name).join(" · ");
  find("#poster-rooms").textContent = names.length <= maxRoomsLength ? names : "";
  find("#poster-empty").hidden = rooms.length > 0;
  find(".poster-sheet").classList.add("whole-event");
}

async function showVideo(ref: string): Promise<void> {
  const { live, origin, path, access } = await loadShareable(ref);
  const fragment = new URLSearchParams(location.search).has("access") ? access : "";
  const time = live.scheduledAt
    ? new Date(live.scheduledAt).toLocaleString(dateLocale(), { dateStyle: "full", timeStyle: "short" })
    : "";
  // Setup names the first channel after the site.
  const channel = live.channel?.displayName ?? "";
  showHeading(live.name, time, channel === brand?.textContent?.trim() ? "" : channel);
  showCode(origin, path, fragment);
  find("#poster-event").hidden = live.privacy !== privacy.public || !live.isLive;
  find("#poster-long").hidden = !path.startsWith("/w/") || origin === undefined;
  find("#poster-access").hidden = fragment === "";
  say(find("#poster-scan"), live.privacy === privacy.protected && !fragment ? "poster.scan.password" : "poster.scan");
  find("#poster-brand").replaceChildren(...(brand?.cloneNode(true).childNodes ?? []));
  find("#poster-brand").classList.toggle("wordmark", brand?.classList.contains("wordmark") === true);
  const names = live.languages ? (await getChannels(live.uuid)).channels.map((c) => channelName(c)) : [];
  find("#poster-languages").hidden = names.length === 0;
  find(".poster-sheet").classList.toggle("with-languages", names.length > 0);
  say(find("#poster-languages"), "languages.poster", { names: names.join(" · ") });
}

async function show(): Promise<void> {
  const ref = part(2);
  await (ref ? showVideo(ref) : showEvent());
  showWifi();
  find("#content").hidden = false;
}

function showWifi(): void {
  const name = find<HTMLInputElement>("#wifi-name").value;
  const password = find<HTMLInputElement>("#wifi-password").value;
  find("#poster-wifi").hidden = name === "";
  // Android keeps using mobile data on a Wi-Fi without Internet, and since version 17 its browsers need
  // a permission to reach the local network. A hall's own link is plain HTTP.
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
