// The picture of a stream or a video. The player needs it before the watch page loads any card.
import { isPoster, type Live } from "./api/lives.ts";
import { el } from "./dom.ts";
import { school } from "./school.ts";

export interface Pictured extends Pick<Live, "uuid" | "poster"> {
  name?: string;
  /** Draws the picture of a video without a poster. */
  artwork?: () => Element;
}

/** The poster, or the drawn card while there is none, or none any more. */
export function picture(live: Pictured): Element {
  if (!isPoster(live.poster)) return titleCard(live);
  const img = el("img", {
    src: live.poster,
    alt: "",
    class: "poster",
    loading: "lazy",
    decoding: "async",
    width: "850",
    height: "480",
  });
  img.addEventListener("error", () => img.replaceWith(titleCard(live)), { once: true });
  return img;
}

/** CSS draws the title, because the text beside the card repeats it. */
function titleCard({ uuid, name, artwork }: Pictured): HTMLElement {
  if (artwork) return el("span", { class: "card-artwork" }, artwork());
  return el("span", { class: "title-card", "data-title": name, "aria-hidden": "true" }, school(uuid));
}
