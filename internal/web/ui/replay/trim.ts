// The trim editor. It previews the original, which only the owner can load.
import { getTrim, originalUrl, putTrim, type Trim } from "../api/sharing.ts";
import { button, checkbox, worded } from "../controls.ts";
import { el } from "../dom.ts";
import { onSubmit, showFilled } from "../form.ts";
import { label } from "../i18n.ts";
import type { TrimPart } from "./part.ts";
import { Selection } from "./selection.ts";
import "../words/trim.ts";

/**
 * Appends the editor to place, with a Save button of its own and a preview. saved is called after each
 * change of the video.
 */
export function showTrim(place: HTMLElement, uuid: string, saved: (trim: Trim) => Promise<void>): void {
  const form = el("form", { id: "trim-form", class: "form" });
  place.append(form);
  let isWithdrawn = false;
  const part = fillTrimEditor(form, uuid, (trim, undoesReview) => {
    isWithdrawn = undoesReview;
    return saved(trim);
  });
  form.append(el("div", { class: "form-actions" }, button("form.save", "trim-save", "submit")));
  const send = async () => {
    const store = await part.prepare();
    await store();
    return isWithdrawn ? "trim.saved.withdrawn" : undefined;
  };
  onSubmit(form, { send, done: "trim.saved", hasChanges: part.hasChanges });
}

/**
 * Fills root, which must be in the page, with the editor's controls.
 * @param player the page's own player; without one, the editor adds a preview
 */
export function fillTrimEditor(
  root: HTMLElement,
  uuid: string,
  saved: (trim: Trim, undoesReview: boolean) => Promise<void>,
  player?: HTMLVideoElement,
): TrimPart {
  const video = player ?? el("video", { id: "trim-video", class: "trim-video", controls: true, playsinline: true });
  video.preload = "metadata";
  label(video, "trim.preview");
  const selection = new Selection("trim", video);
  const { start, end } = selection;
  const thumbnail = checkbox("trim.thumbnail", "trim-thumbnail");
  const [playStart, playEnd, all] = [
    button("trim.play.start", "trim-play-start"),
    button("trim.play.end", "trim-play-end"),
    button("trim.all", "trim-all"),
  ];
  const unplayable = worded("p", "trim.unplayable", { class: "notice", hidden: true });
  const reviewed = worded("p", "trim.reviewed", { class: "notice", hidden: true });
  /** The saved selection, once it has loaded. */
  let stored: { start: number; end: number } | undefined;

  playStart.addEventListener("click", () => selection.play("start"));
  playEnd.addEventListener("click", () => selection.play("end"));
  all.addEventListener("click", () => selection.selectAll());
  video.addEventListener("error", () => (unplayable.hidden = false));

  const fill = (trim: Trim) => {
    selection.load(trim, originalUrl(uuid));
    stored = { start: start.value, end: end.value };
    reviewed.hidden = !trim.reviewed;
    thumbnail.row.hidden = !trim.hasVideo;
    thumbnail.input.checked = !trim.uploadedThumbnail;
  };
  root.append(
    ...(player ? [] : [video]),
    unplayable,
    reviewed,
    selection.timeline.root,
    el("div", { class: "trim-times" }, start.root, end.root),
    selection.summary,
    el("div", { class: "form-actions" }, playStart, playEnd, all),
    thumbnail.row,
    worded("p", "trim.copies", { class: "hint" }),
  );
  void showFilled(root, async () => {
    const trim = await getTrim(uuid);
    fill(trim);
    if (video.played.length > 0 && !video.error) return; // the user may have found the place to cut
    video.src = originalUrl(uuid);
    selection.show("start");
  });
  return {
    hasChanges: () =>
      !!stored && (start.value !== stored.start || end.value !== stored.end || start.isTyped || end.isTyped),
    restoresMedia: () => !!stored && (start.value < stored.start || end.value > stored.end),
    prepare: async () => {
      selection.check();
      const change = { start: start.value, end: end.value, keepThumbnail: !thumbnail.input.checked };
      return async () => {
        const trim = await putTrim(uuid, change);
        const undoesReview = !reviewed.hidden && !trim.reviewed;
        fill(trim);
        selection.show("start");
        await saved(trim, undoesReview);
      };
    },
  };
}
