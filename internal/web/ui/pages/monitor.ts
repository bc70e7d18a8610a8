// The monitor of all the streams that the user owns or is crew for (/my/monitor).
import { getMyVideos, type Video } from "../api/videos.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { count, hush, t } from "../i18n.ts";
import { icon } from "../icons.ts";
import { WaitingList } from "../review/list.ts";
import type { Tile } from "../rooms/tile.ts";
import { briefProblem, getStatuses, type Statuses } from "../studio/brief.ts";
import { showInTab, whileHidden } from "../studio/tab-title.ts";
import "../words/crew.ts";
import "../words/studio.ts";
import { startMyPage, whileSeen } from "./common.ts";

const pollInterval = 2000; // ms
const ended = 5; // PeerTube's state

await startMyPage();
const tileModule = await import("../rooms/tile.ts"); // it includes the player
find("#back").append(icon("back"));
const grid = find("#monitor-rooms");
const waiting = new WaitingList(undefined, () => find("h1").focus());
find("#content").prepend(waiting.root);
const onlyActive = find<HTMLInputElement>("#monitor-active");
/** Tiles keep their places, and one whose stream ends stays, because the end may be an accident. */
const tiles = new Map<string, Tile>();

function listenTo(chosen: Tile | undefined): void {
  for (const tile of tiles.values()) tile.setAudible(tile === chosen);
}

function arrange(): void {
  for (const tile of tiles.values()) tile.root.hidden = tile.gone || (onlyActive.checked && !tile.wasActive);
  const shown = [...tiles.values()].filter((tile) => !tile.root.hidden).length;
  const rows = shown <= 3 ? 1 : shown <= 8 ? 2 : 3;
  grid.style.setProperty("--rows", String(rows));
  grid.style.setProperty("--columns", String(Math.min(5, Math.ceil(shown / rows) || 1)));
  find("#monitor-none").hidden = shown > 0;
}

/** Describes the problem of the first room that has one, failures before warnings. */
function firstProblem(streams: Video[], statuses: Statuses): string {
  const troubled = streams.filter(({ uuid, name }) => briefProblem(statuses[uuid], name));
  const worst = troubled.find(({ uuid }) => statuses[uuid]?.level === "error") ?? troubled[0];
  if (!worst) return "";
  const problem = briefProblem(statuses[worst.uuid], worst.name);
  const others = troubled.length > 1 ? ` (+${troubled.length - 1})` : "";
  return (problem.includes(worst.name) ? problem : `${worst.name} · ${problem}`) + others;
}

/** Loads the rooms, and shows their state in the tab's title. */
async function loadRooms(): Promise<{ streams: Video[]; statuses: Statuses }> {
  try {
    const [{ data }, statuses] = await Promise.all([
      getMyVideos({ start: 0, count: 100, isLive: true, sort: "-publishedAt", includeCollaborations: true }),
      getStatuses(),
    ]);
    const streams = data.filter((v) => v.state?.id !== ended).sort((a, b) => a.id - b.id);
    showInTab(t("monitor.title"), firstProblem(streams, statuses));
    return { streams, statuses };
  } catch (error) {
    showInTab(t("monitor.title"), t("brief.unknown"));
    throw error;
  }
}

async function refresh(): Promise<void> {
  try {
    const { streams, statuses } = await loadRooms();
    for (const stream of streams) {
      const tile = tiles.get(stream.uuid) ?? new tileModule.Tile(stream.uuid, listenTo);
      if (!tiles.has(stream.uuid)) grid.append(tile.root);
      tiles.set(stream.uuid, tile);
      tile.show(stream, statuses[stream.uuid]);
    }
    for (const [uuid, tile] of tiles) if (!streams.some((v) => v.uuid === uuid)) await tile.showEnded();
    const total = streams.reduce((sum, v) => sum + (v.viewers ?? 0), 0);
    count(find("#monitor-total"), "viewers", total);
    showFailure(find("#failure"), undefined);
    arrange();
  } catch (error) {
    for (const tile of tiles.values()) tile.showUnknown();
    hush(find("#monitor-total"));
    showFailure(find("#failure"), error);
  }
}

onlyActive.addEventListener("change", arrange);
document.addEventListener("shoal:language", refresh);
whileSeen(pollInterval, refresh);
whileHidden(loadRooms);
waiting.start();
