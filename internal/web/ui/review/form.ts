// The review of one replay: why it waits, the editor, and the buttons that decide.

import type { Privacy } from "../api/lives.ts";
import type { Review, Verdict } from "../api/reviews.ts";
import type { Trim } from "../api/sharing.ts";
import { privacyWords } from "../choices.ts";
import { button } from "../controls.ts";
import { el } from "../dom.ts";
import { onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import type { Edge } from "../replay/times.ts";
import { text } from "../studio/text.ts";
import { timelineUrl } from "../timeline/url.ts";
import "../words/review.ts";
import { describeRefused } from "./describe.ts";
import { EdgeEditor } from "./edge-editor.ts";

const edgesToCheck: Record<Review["edge"], [Edge, ...Edge[]]> = {
  start: ["start"],
  end: ["end"],
  both: ["start", "end"],
  anywhere: ["start", "end"],
};

/** Fills place, and starts to play. Publish is offered once the player has shown each edge that matters. */
export function showReviewForm(
  place: HTMLElement,
  review: Review,
  trim: Trim,
  decide: (verdict: Verdict) => Promise<void>,
): void {
  const edges = edgesToCheck[review.edge];
  const editor = new EdgeEditor(trim, review.media, drawButtons);
  const unseen = () => edges.find((edge) => !editor.hasShown(edge));
  const publish = button("review.publish", "look-publish", "submit");
  const keep = text("button", "review.keep", { id: "look-keep", type: "submit", class: "button" });
  const next = text("button", "review.check.start", { id: "look-next", type: "button", class: "button strong" });
  const audience = el(
    "p",
    { class: "hint" },
    text("span", "review.audience"),
    " ",
    text("span", privacyWords[review.privacy as Privacy]),
  );
  const form = el(
    "form",
    { id: "look-form", class: "form" },
    el("div", { class: "notice" }, ...describeRefused(review), ...adviceFor(review)),
    editor.root,
    el("div", { class: "form-actions" }, next, publish, keep, audience),
  );

  function drawButtons(): void {
    const edge = unseen();
    const hadFocus = document.activeElement === next;
    publish.hidden = edge !== undefined;
    next.hidden = edge === undefined;
    if (edge) say(next, `review.check.${edge}`);
    else if (hadFocus) publish.focus();
  }

  next.addEventListener("click", () => editor.play(unseen() ?? edges[0]));
  // Publish takes the place of another button, so the second half of a double click can land on it.
  publish.addEventListener("click", (event) => event.detail > 1 && event.preventDefault());
  // Enter in a time field moves the edge, and must not publish it unseen.
  editor.root.addEventListener("keydown", (event) => {
    if (event.key !== "Enter" || !(event.target instanceof HTMLInputElement)) return;
    event.preventDefault();
    event.target.dispatchEvent(new Event("change"));
  });
  onSubmit(form, {
    hasChanges: () => editor.hasChanges,
    send: (pressed) => {
      editor.pause();
      return decide({ version: review.version, publish: pressed === publish, ...editor.moved() });
    },
  });
  drawButtons();
  place.append(form);
  editor.play(edges[0]);
}

function adviceFor({ edge, room, video }: Review): HTMLElement[] {
  if (edge !== "anywhere") return [text("p", "review.advice")];
  // Leaving a studio that is on the air would stop a browser source.
  const attributes = { id: "look-on-timeline", href: timelineUrl(room.uuid, video.uuid), target: "_blank" };
  const link = room.uuid !== "" && text("a", "review.timeline", attributes);
  return [el("p", {}, text("span", "review.advice.anywhere"), " ", link)];
}
