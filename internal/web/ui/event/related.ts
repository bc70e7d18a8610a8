// Below a replay: the other talks of its event, or the other videos of its series.
import { cards } from "../card.ts";
import { el } from "../dom.ts";
import { t } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import { type Collection, cardsOf, collectionPath, describeCollection, getCollections } from "./collections.ts";

const shownVideos = 6;
const refreshInterval = 30_000; // ms

/** The list is read again and again, so that a talk that is withdrawn leaves an open page too. */
export function showRelated(section: HTMLElement, video: string): void {
  const heading = el("h2", { id: "related-heading", dir: "auto" });
  const all = el("a", { class: "button slim" });
  const list = el("ul", { class: "cards small" });
  const showVideos = cards(list);
  section.setAttribute("aria-labelledby", heading.id);
  section.append(el("header", {}, heading, all), list);
  let collection: Collection | undefined;

  function show(): void {
    const videos = collection && collection.kind !== "other" ? cardsOf(collection) : [];
    section.hidden = videos.length === 0;
    showVideos(videos);
    heading.textContent = collection ? t("archive.more", { name: describeCollection(collection).title }) : "";
    all.textContent = t("archive.all");
    all.href = collection ? collectionPath(collection) : "/archive";
  }

  document.addEventListener("shoal:language", show);
  whileSeen(refreshInterval, async () => {
    [collection] = (await getCollections({ video, videoCount: shownVideos })).data;
    show();
  });
}
