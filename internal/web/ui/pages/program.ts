// The program of all listed rooms (/program).
import { getUpcoming } from "../api/events.ts";
import { getLives, type Live } from "../api/lives.ts";
import { find } from "../dom.ts";
import { getCollections } from "../event/collections.ts";
import { offerRename } from "../event/offer-rename.ts";
import { mergeStreams, summarizeEvent } from "../event/summary.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { t } from "../i18n.ts";
import { byRoom } from "../rooms/state.ts";
import { Timetable } from "../talks/timetable.ts";
import { startPage, whileSeen } from "./common.ts";

const refreshInterval = 10_000; // ms

startPage();
const timetable = new Timetable(find("#timetable"));
const showRename = offerRename(find("#page-actions"), load);
let rooms: Live[] | undefined;
/** Changes when a replay is published or withdrawn. */
let replays = "";

function show(): void {
  if (!rooms) return;
  const event = summarizeEvent(rooms);
  find("h1").textContent = event.name || t("site.program");
  find("#above").hidden = !event.name;
  find("#facts").textContent = event.dates;
  find("#none").hidden = rooms.length > 0;
  timetable.show(rooms, replays);
  const [room] = event.rooms;
  showRename(room?.channel && { video: room.uuid, channel: room.channel.name, name: event.name });
}

async function load(): Promise<void> {
  try {
    const [waiting, lives, archive] = await Promise.all([getUpcoming(), getLives(), getCollections({ videoCount: 0 })]);
    rooms = mergeStreams(waiting, lives)
      .filter(({ lineup }) => lineup)
      .sort(byRoom);
    replays = archive.data.map(({ total, last }) => `${total} ${last}`).join();
    showFailure(find("#failure"), undefined);
    show();
  } catch (error) {
    if (rooms) reportOutage(error);
    else showFailure(find("#failure"), error, () => void load());
  }
}

document.addEventListener("shoal:language", show);
whileSeen(refreshInterval, load);
