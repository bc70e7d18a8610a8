// The sentences that say why a replay waits.
import type { Review } from "../api/reviews.ts";
import { el } from "../dom.ts";
import { text } from "../studio/text.ts";
import "../words/review.ts";

/** Returns a line for each refused talk that the replay may contain. */
export function describeRefused({ refused }: Review): HTMLElement[] {
  return refused.map(({ title, speakers, edge, lifted }) => {
    const talk = title
      ? el("strong", { dir: "auto" }, [title, speakers].filter(Boolean).join(" · "))
      : text("strong", "review.unnamed");
    return el("p", {}, text("span", lifted ? "review.lifted" : `review.suspect.${edge}`), " ", talk);
  });
}
