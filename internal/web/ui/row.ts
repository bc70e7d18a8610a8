// The row of a video in a list of one's own.
import type { Video } from "./api/videos.ts";
import { cardOf } from "./api/videos.ts";
import { picture } from "./card-picture.ts";
import { badge } from "./card.ts";
import { privacyWords } from "./choices.ts";
import { shortTitle } from "./dated-title.ts";
import { el, refill } from "./dom.ts";
import { count, language, say, time } from "./i18n.ts";
import type { Kept } from "./keyed.ts";
import { hasEnded } from "./rooms/state.ts";

/** @param href where the row leads */
export function row({ uuid }: Video, href: string, ...more: (Node | undefined)[]): Kept<Video> {
  const seen = el("span", { class: "row-picture", "aria-hidden": "true" });
  const link = el("a", { class: "row-name", href });
  const facts = el("p", { class: "facts" });
  return {
    node: el("li", { class: "row", "data-uuid": uuid }, seen, el("div", { class: "row-text" }, link, facts), el("div", { class: "actions" }, ...more.filter((n) => n !== undefined))),
    update: (video) => {
      const card = cardOf(video);
      const { duration, poster, mediaMissing = false } = card;
      const state = hasEnded(card) ? "ended" : card.state;
      const views = video.isLive || video.views === 0 ? undefined : video.views;
      const title = shortTitle(video);
      if (link.textContent !== title) link.textContent = title;
      refill(seen, poster, () => [picture({ uuid, poster })]);
      refill(facts, [state, duration, mediaMissing, video.privacy.id, video.publishedAt, views, language()], () => {
        const [who, when, seenBy] = [el("span"), el("span"), el("span")] as const;
        say(who, privacyWords[video.privacy.id]);
        if (state !== "waiting") when.textContent = time(new Date(video.datedTitle?.start ?? video.publishedAt ?? video.createdAt));
        if (views !== undefined) count(seenBy, "views", views);
        return [badge({ state, duration, mediaMissing }), who, when, ...(views === undefined ? [] : [seenBy])];
      });
    },
  };
}
