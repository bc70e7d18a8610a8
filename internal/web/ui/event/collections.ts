// The archive's videos, grouped by event and series.
import { call, query } from "../api/call.ts";
import { siteName } from "../api/names.ts";
import type { Query, Reply } from "../api/types.ts";
import { cardOf, type List, type Video } from "../api/videos.ts";
import { cards, type Shown } from "../card.ts";
import { el } from "../dom.ts";
import { number, plural, t } from "../i18n.ts";
import { type Kept, keyed } from "../keyed.ts";
import { art } from "../radio/art.ts";
import "../words/archive.ts";
import { dateRange } from "./summary.ts";

export type Collection = Omit<Reply<"listCollections">["data"][number], "videos"> & { videos: Video[] };

export function getCollections(filter: Query<"listCollections">): Promise<List<Collection>> {
  return call("GET", `/api/v1/shoal/collections${query({ ...filter })}`);
}

/** The remaining videos are those of the channel that the page is about, if any. */
export function collectionPath({ id, kind }: Collection): string {
  const channel = kind === "other" && new URLSearchParams(location.search).get("channel");
  return `/archive${query(channel ? { id, channel } : { id })}`;
}

/** An episode without a thumbnail has its show's picture. */
export function cardsOf({ videos, isShow, name }: Collection): Shown[] {
  return videos.map((video) => ({ ...cardOf(video), ...(isShow && { artwork: () => art(name) }) }));
}

/** An event without a name is known by its channel, or by its dates if that is the site's own. */
export function describeCollection(collection: Collection): { title: string; facts: string } {
  const { kind, name, eventName, first, last, total, videos } = collection;
  const size = t(plural(kind === "event" ? "archive.talks" : "archive.videos", total), { n: number(total) });
  if (kind === "other") return { title: t("archive.remaining"), facts: size };
  const dates = dateRange(first, last);
  if (eventName) return { title: eventName, facts: `${dates} · ${size}` };
  const title = kind === "event" ? videos[0]?.channel.displayName : name;
  if (!title || (kind === "event" && title === siteName())) return { title: dates, facts: size };
  return { title, facts: `${dates} · ${size}` };
}

function shelf(first: Collection, level: "h2" | "h3"): Kept<Collection> {
  const heading = el(level, { dir: "auto" });
  const details = el("p", { class: "hint" });
  const all = el("a", { class: "button slim", href: collectionPath(first) });
  const list = el("ul", { class: "cards replays" });
  const showVideos = cards(list);
  const picture = first.isShow && el("span", { class: "artwork" }, art(first.name));
  return {
    node: el(
      "div",
      { class: `shelf ${first.kind}` },
      el("header", {}, picture, el("div", {}, heading, details), all),
      list,
    ),
    update: (collection) => {
      const { title, facts } = describeCollection(collection);
      heading.textContent = title;
      details.textContent = facts;
      all.textContent = t("archive.all");
      all.setAttribute("aria-label", `${t("archive.all")}: ${title}`);
      all.hidden = collection.videos.length >= collection.total;
      showVideos(cardsOf(collection));
    },
  };
}

/** The number of cards in a row on a wide screen. */
export const shelfSize = 4;

/** Returns a function that shows a row of videos for each collection. A single one may have more rows. */
export function shelves(place: HTMLElement, level: "h2" | "h3"): (collections: Collection[]) => void {
  const show = keyed<Collection>(
    place,
    ({ id }) => id,
    (collection) => shelf(collection, level),
  );
  return (all) => show(all.length === 1 ? all : all.map((one) => ({ ...one, videos: one.videos.slice(0, shelfSize) })));
}
