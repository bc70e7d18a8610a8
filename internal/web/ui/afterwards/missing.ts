// Names the talks that have no replay, and leads to each room's timeline.
import type { Report } from "../api/afterwards.ts";
import { el } from "../dom.ts";
import { number, plural } from "../i18n.ts";
import { text } from "../studio/text.ts";
import { timelineUrl } from "../timeline/url.ts";
import "../words/afterwards.ts";

export type MissingTalk = Report["withoutReplay"][number];

/** Returns a notice for each room. */
export function missingNotices(talks: MissingTalk[], target?: "_blank"): HTMLElement[] {
  const rooms = new Map(talks.map((talk) => [talk.room, talk.roomName]));
  return [...rooms].map(([room, name]) => {
    const titles = talks.filter((talk) => talk.room === room).map((talk) => el("li", { dir: "auto" }, talk.title));
    const heading = text("span", plural("after.missing", titles.length), {}, { n: number(titles.length) });
    return el(
      "div",
      { class: "notice missing-talks" },
      el("strong", {}, `${name}: `, heading),
      el("ul", {}, ...titles),
      text("p", "after.missing.hint"),
      text("a", "after.missing.open", { class: "button strong", href: timelineUrl(room), target }),
    );
  });
}
