// Names the talks that have no replay, and leads to each room's timeline.
import type { Report } from "../api/afterwards.ts";
import { el } from "../dom.ts";
import { type Key, number, plural } from "../i18n.ts";
import { text } from "../studio/text.ts";
import { timelineUrl } from "../timeline/url.ts";
import "../words/afterwards.ts";

export type MissingTalk = Report["withoutReplay"][number];

function listWithHint(talks: MissingTalk[], hint: Key): HTMLElement[] {
  if (talks.length === 0) return [];
  return [el("ul", {}, ...talks.map((talk) => el("li", { dir: "auto" }, talk.title))), text("p", hint)];
}

/** Returns a notice for each room. */
export function missingNotices(talks: MissingTalk[], target?: "_blank"): HTMLElement[] {
  const rooms = new Map(talks.map((talk) => [talk.room, talk.roomName]));
  return [...rooms].map(([room, name]) => {
    const own = talks.filter((talk) => talk.room === room);
    const aired = own.filter((talk) => talk.wasAired);
    const others = own.filter((talk) => !talk.wasAired);
    const heading = text("span", plural("after.missing", own.length), {}, { n: number(own.length) });
    return el(
      "div",
      { class: "notice missing-talks" },
      el("strong", {}, `${name}: `, heading),
      ...listWithHint(others, "after.missing.hint"),
      ...listWithHint(aired, "after.missing.aired"),
      text("a", "after.missing.open", { class: "button strong", href: timelineUrl(room), target }),
    );
  });
}
