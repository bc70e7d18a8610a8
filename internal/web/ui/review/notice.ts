// The mark on a video's edit page, with the way to its review.
import { getReviews } from "../api/reviews.ts";
import { getVideo } from "../api/videos.ts";
import { button } from "../controls.ts";
import { el } from "../dom.ts";
import { text } from "../studio/text.ts";
import "../words/review.ts";
import "../words/talks.ts";
import { describeRefused } from "./describe.ts";
import { openReview } from "./dialog.ts";

/** @param onReviewed is called after a review, which may have trimmed and published the video */
export async function showMarkNotice(place: HTMLElement, uuid: string, onReviewed: () => Promise<void>): Promise<void> {
  const video = await getVideo(uuid);
  const reviews = video.mayContainRefusedTalk ? await getReviews() : [];
  const review = reviews.find((waiting) => waiting.video.uuid === uuid);
  place.hidden = !video.mayContainRefusedTalk;
  place.replaceChildren(el("p", {}, text("strong", "talks.marked")));
  if (!review) {
    place.append(text("p", "review.notice"));
    return;
  }
  const open = button("review.open", "look-open");
  open.addEventListener("click", async () => {
    if (await openReview(review)) await onReviewed();
  });
  place.append(...describeRefused(review), open);
}
