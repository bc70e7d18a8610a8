// The replays that wait for a review, in the studio, on All rooms and on the timeline.
import { getReviews, type Review } from "../api/reviews.ts";
import { el, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { count, hush, language, t } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import { text } from "../studio/text.ts";
import "../words/review.ts";

const pollInterval = 5000; // ms

export class WaitingList {
  private readonly heading = el("p", { id: "waiting-count", role: "status" });
  private readonly list = el("ul", { "aria-labelledby": this.heading.id });
  /** It is never hidden, so that screen readers announce a replay when it starts to wait. */
  readonly root = el("div", { id: "waiting-reviews" }, this.heading, this.list);
  private reviews: Review[] = [];
  private requests = 0;
  private isStarted = false;

  /**
   * @param room undefined for all the user's rooms
   * @param moveFocus is called when the button with the focus has been removed
   * @param onReviewed is called after a review, which may have changed replays
   */
  constructor(
    private readonly room: string | undefined,
    private readonly moveFocus: () => void,
    private readonly onReviewed?: () => void,
  ) {
    document.addEventListener("shoal:language", () => this.draw());
  }

  /** Keeps the list current from now on. Further calls do nothing. */
  start(): void {
    if (this.isStarted) return;
    this.isStarted = true;
    whileSeen(pollInterval, () => this.refresh());
  }

  private async refresh(): Promise<void> {
    const request = ++this.requests;
    const reviews = await getReviews(this.room).catch(reportOutage);
    if (!reviews || request !== this.requests) return;
    this.reviews = reviews;
    this.draw();
  }

  private draw(): void {
    if (document.querySelector("#look-dialog")) return; // it returns the focus to its button
    const { reviews } = this;
    const focused = this.list.contains(document.activeElement) ? document.activeElement : null;
    this.root.classList.toggle("notice", reviews.length > 0);
    refill(this.list, [reviews, language()], () => {
      if (reviews.length > 0) count(this.heading, "review.waiting", reviews.length);
      else hush(this.heading);
      return reviews.map((review) => this.row(review));
    });
    if (!focused || focused.isConnected) return;
    const successor = document.getElementById(focused.id) ?? this.list.querySelector("button");
    if (successor) successor.focus();
    else this.moveFocus();
  }

  private row(review: Review): HTMLElement {
    const { uuid, name } = review.video;
    const open = text("button", "review.open", {
      id: `look-${uuid}`,
      type: "button",
      class: "button slim strong",
      "aria-label": `${t("review.open")}: ${name}`,
    });
    open.addEventListener("click", () => void this.open(review));
    const room = !this.room && el("span", { class: "hint", dir: "auto" }, review.room.name);
    return el("li", {}, el("p", {}, el("span", { dir: "auto" }, name), " ", room), open);
  }

  private async open(review: Review): Promise<void> {
    const { openReview } = await import("./dialog.ts");
    if (document.querySelector("#look-dialog")) return; // a double click
    const hasDecided = await openReview(review, this.room);
    await this.refresh();
    if (hasDecided) this.onReviewed?.();
  }
}
