// Reviews one waiting replay after the other. It is a dialog, because leaving the studio would stop a
// browser source.
import { Failure } from "../api/call.ts";
import { type Privacy, privacy } from "../api/lives.ts";
import { finishReview, getReviews, type Review, type Verdict } from "../api/reviews.ts";
import { getTrim } from "../api/sharing.ts";
import { changeVideo } from "../api/videos.ts";
import { button, outcome } from "../buttons.ts";
import { openDialog } from "../dialog.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { type Key, say } from "../i18n.ts";
import { text } from "../studio/text.ts";
import "../words/review.ts";
import { showReviewForm } from "./form.ts";

/**
 * Resolves when the dialog is closed, to whether the user has decided anything.
 * @param room limits the replays that are offered next
 */
export function openReview(review: Review, room?: string): Promise<boolean> {
  const place = el("div", { class: "form" });
  openDialog("look-dialog", { key: "review.title", args: { name: review.video.name } }, place);
  const dialog = new ReviewDialog(place, room);
  void dialog.open(review.video);
  return new Promise((resolve) => find("#look-dialog").addEventListener("close", () => resolve(dialog.hasDecided)));
}

class ReviewDialog {
  hasDecided = false;
  private readonly heading = find("#look-dialog-heading");

  constructor(
    private readonly place: HTMLElement,
    private readonly room: string | undefined,
  ) {
    this.heading.tabIndex = -1;
  }

  /** @param notice says why the replay is shown again */
  async open(video: Review["video"], notice?: Key): Promise<void> {
    say(this.heading, "review.title", { name: video.name });
    this.place.replaceChildren(text("p", "review.loading", { role: "status" }));
    this.heading.focus();
    try {
      // The list comes first: after a trim in between, its version is outdated and publishes nothing.
      const review = (await getReviews(this.room)).find((waiting) => waiting.video.uuid === video.uuid);
      if (!review) return await this.showOutcome(video, "review.gone");
      const trim = await getTrim(video.uuid);
      if (!this.place.isConnected) return;
      this.place.replaceChildren(...(notice ? [text("p", notice, { class: "notice", role: "alert" })] : []));
      showReviewForm(this.place, review, trim, (verdict) => this.decide(video, verdict));
    } catch (error) {
      const failure = el("div", { class: "notice", role: "alert" });
      this.place.replaceChildren(failure);
      showFailure(failure, error, () => void this.open(video));
    }
  }

  private async decide(video: Review["video"], verdict: Verdict): Promise<void> {
    this.hasDecided = true;
    try {
      const isPrivate = ((await finishReview(video.uuid, verdict)).privacy as Privacy) === privacy.private;
      await this.showOutcome(video, isPrivate ? "review.kept" : "review.published");
    } catch (error) {
      if (!(error instanceof Failure) || error.code !== "review_changed") throw error;
      await this.open(video, "error.review_changed");
    }
  }

  private async showOutcome(video: Review["video"], key: Key): Promise<void> {
    // This node may not have applied the decision yet.
    const next = (await getReviews(this.room).catch(reportOutage))?.find((other) => other.video.uuid !== video.uuid);
    const result = text("p", key, { id: "look-outcome", class: "outcome good", role: "status", tabindex: "-1" });
    const failure = outcome();
    const onward = next
      ? button("review.next", "strong", failure, () => this.open(next.video), { name: next.video.name })
      : button("qr.close", "strong", failure, async () => this.place.closest("dialog")?.close());
    onward.id = "look-onward";
    const undo = button("review.undo", "", failure, async () => {
      await changeVideo(video.uuid, { privacy: privacy.private });
      say(result, "review.undone");
      result.focus();
      undo.remove();
    });
    undo.id = "look-undo";
    const actions = el("div", { class: "form-actions" }, onward, key === "review.published" && undo, failure);
    this.place.replaceChildren(result, actions);
    result.focus();
  }
}
