// The archive (/archive), one of its events or series (?id=ID), or a station's past shows (?stream=UUID&channel=NAME).
import type { List } from "../api/videos.ts";
import { cards } from "../card.ts";
import { find } from "../dom.ts";
import {
  type Collection,
  cardsOf,
  describeCollection,
  getCollections,
  shelfSize,
  shelves,
} from "../event/collections.ts";
import { offerRename } from "../event/offer-rename.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { hush } from "../i18n.ts";
import { pageOf, showPager } from "../pager.ts";
import { art } from "../radio/art.ts";
import { nameTab, startPage } from "./common.ts";

startPage();
const parameters = new URLSearchParams(location.search);
const id = parameters.get("id");
const stream = parameters.get("stream");
const channel = parameters.get("channel");
const page = pageOf(location.search);
const pageSize = id ? 48 : 10;
const start = (page - 1) * pageSize;
const showShelves = shelves(find("#collections"), "h2");
const showVideos = cards(find("#videos"));
const showRename = id ? offerRename(find("#page-actions"), load) : undefined;

function showCollection(collection: Collection): void {
  const { title, facts } = describeCollection(collection);
  hush(find("h1"));
  find("h1").textContent = title;
  find("#facts").textContent = facts;
  nameTab(title);
  if (collection.isShow) find("#artwork").replaceChildren(art(collection.name));
  showVideos(cardsOf(collection));
  const talk = collection.kind === "event" ? collection.videos[0] : undefined;
  showRename?.(talk && { video: talk.uuid, channel: talk.channel.name, name: collection.eventName ?? "" });
  showPager(find("#pager"), page, pageSize, collection.total);
}

function show({ data, total }: List<Collection>): void {
  const channels = new Set(data.flatMap(({ videos }) => videos.map(({ channel }) => channel.name)));
  find("#main").classList.toggle("one-channel", channels.size === 1);
  find("#none").hidden = data.length > 0;
  if (id && data[0]) {
    showCollection(data[0]);
    return;
  }
  showShelves(data);
  showPager(find("#pager"), page, pageSize, total);
}

async function load(): Promise<void> {
  const filter = id
    ? { id, videoStart: start, videoCount: pageSize }
    : { start, count: pageSize, videoCount: pageSize * shelfSize };
  try {
    show(await getCollections({ ...filter, ...(stream && { stream }), ...(channel && { channel }) }));
    showFailure(find("#failure"), undefined);
  } catch (error) {
    showFailure(find("#failure"), error, () => void load());
  }
}

find("#above").hidden = !id;
if (stream && channel) {
  import("../event/station-heading.ts").then((m) => m.showStationHeading(stream, channel)).catch(reportOutage);
}
document.addEventListener("shoal:language", load);
void load();
