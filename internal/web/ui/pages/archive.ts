// The archive (/archive), or one of its events or series (/archive?id=ID).
import { cardOf, type List } from "../api/videos.ts";
import { cards } from "../card.ts";
import { find } from "../dom.ts";
import { type Collection, describeCollection, getCollections, shelfSize, shelves } from "../event/collections.ts";
import { showFailure } from "../failure.ts";
import { hush } from "../i18n.ts";
import { pageOf, showPager } from "../pager.ts";
import { nameTab, startPage } from "./common.ts";

startPage();
const id = new URLSearchParams(location.search).get("id");
const page = pageOf(location.search);
const pageSize = id ? 48 : 10;
const start = (page - 1) * pageSize;
const showShelves = shelves(find("#collections"), "h2");
const showVideos = cards(find("#videos"));

function showCollection(collection: Collection): void {
  const { title, facts } = describeCollection(collection);
  hush(find("h1"));
  find("h1").textContent = title;
  find("#facts").textContent = facts;
  nameTab(title);
  showVideos(collection.videos.map(cardOf));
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
    show(await getCollections(filter));
    showFailure(find("#failure"), undefined);
  } catch (error) {
    showFailure(find("#failure"), error, () => void load());
  }
}

find("#to-archive").hidden = !id;
document.addEventListener("shoal:language", load);
void load();
