// The card that shows how much of a station's music is still recorded.
import { call } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { el } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { number } from "../i18n.ts";
import { text } from "../studio/text.ts";
import { timelineUrl } from "../timeline/url.ts";
import { card } from "./parts.ts";

const secondsPerDay = 24 * 60 * 60;

/** Returns a card that stays hidden until its figure has loaded. */
export function recordingsCard(api: string, uuid: string): HTMLElement {
  const element = card("recordings", "station.recordings");
  element.hidden = true;

  async function load(): Promise<void> {
    const { keptSeconds } = await call<Reply<"countMusicReplays">>("GET", `${api}/music-replays`);
    const days = number(keptSeconds / secondsPerDay, 1);
    element.append(
      text("p", "station.recordings.music", {}, { days }),
      text("p", "station.recordings.hint", { class: "hint" }),
      el(
        "div",
        { class: "form-actions" },
        text("a", "station.recordings.archive", { class: "button", href: timelineUrl(uuid) }),
      ),
    );
    element.hidden = false;
  }

  load().catch(reportOutage);
  return element;
}
