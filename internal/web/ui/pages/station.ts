// The pages under /station/.
import { path } from "../api/call.ts";
import { getStudio } from "../api/studio.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { label, remember, remembered, say, t } from "../i18n.ts";
import { musicWarning } from "../station/music-warning.ts";
import { showOnAir } from "../station/on-air.ts";
import type { Station } from "../station/parts.ts";
import { showPresenters } from "../station/presenters.ts";
import { showReports } from "../station/reports.ts";
import { showSchedule } from "../station/schedule.ts";
import "../words/station.ts";
import { nameTab, part, startMyPage } from "./common.ts";

async function showSettings(station: Station): Promise<Node[]> {
  const settings = await import("../station/settings.ts");
  return settings.showSettings(station);
}

const pages = [
  { name: "on-air", title: "nav.onAir", show: showOnAir },
  { name: "schedule", title: "nav.schedule", show: showSchedule },
  { name: "presenters", title: "nav.presenters", show: showPresenters },
  { name: "reports", title: "nav.stationReports", show: showReports },
  { name: "settings", title: "station.settings", show: showSettings },
] as const;
const lastStationKey = "shoal.station";

const page = pages.find(({ name }) => name === part(2)) ?? pages[0];
find(".tabs").classList.add("with-station");
const me = await startMyPage();
const stations = me.stations ?? [];
say(find("h1"), page.title);
nameTab(t(page.title));
document.addEventListener("shoal:language", () => nameTab(t(page.title)));

function offerStations(current: string): void {
  const select = el("select", {}, ...stations.map(({ uuid, name }) => el("option", { value: uuid }, name)));
  select.value = current;
  label(select, "station.title");
  select.addEventListener("change", () => location.assign(path`?station=${select.value}`));
  find("#station-name").replaceChildren(el("span", { class: "inline-field" }, select));
}

async function show(uuid: string): Promise<void> {
  const studio = await getStudio(uuid);
  remember(lastStationKey, uuid);
  find("#station-name").textContent = studio.live.name;
  if (stations.length > 1 && stations.some((s) => s.uuid === uuid)) offerStations(uuid);
  for (const link of document.querySelectorAll<HTMLAnchorElement>('.tabs a[href^="/station/"]'))
    link.search = location.search;
  find("#content").append(musicWarning(uuid, studio.live.name));
  const content = await page.show({ uuid, api: path`/api/v1/shoal/lives/${uuid}`, studio, me });
  find("#content").append(...content);
}

const uuid =
  new URLSearchParams(location.search).get("station") ??
  (stations.find((s) => s.uuid === remembered(lastStationKey)) ?? stations[0])?.uuid;
if (uuid) show(uuid).catch((error: unknown) => showFailure(find("#failure"), error, () => location.reload()));
else location.replace("/studio?radio");
