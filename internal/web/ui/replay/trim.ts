// The trim editor. It previews the original, which only the owner can load.
import { isOutdated, type Revised } from "../api/revision.ts";
import { getRevisedTrim, originalUrl, putTrim, type Trim } from "../api/sharing.ts";
import { button, checkbox, worded } from "../controls.ts";
import { el } from "../dom.ts";
import { figures } from "../duration.ts";
import { reportOutage } from "../failure-notice.ts";
import { Mistake, onSubmit, showFilled } from "../form.ts";
import { label } from "../i18n.ts";
import type { TrimPart } from "./part.ts";
import { Selection } from "./selection.ts";
import "../words/conflict.ts";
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

function isSameTrim(a: Trim, b: Trim): boolean {
  return a.start === b.start && a.end === b.end && a.duration === b.duration;
}

/**
 * Fills root, which must be in the page, with the editor's controls.
 * @param player the page's own player; without one, the editor adds a preview
 * @param onOtherTrim receives a trim that someone else has saved
 */
export function fillTrimEditor(
  root: HTMLElement,
  uuid: string,
  saved: (trim: Trim, undoesReview: boolean) => Promise<void>,
  player?: HTMLVideoElement,
  onOtherTrim?: (trim: Trim) => void,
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
  /** The revision of the recording that the preview shows. */
  let revision = "";
  /** Until the user chooses, the server keeps an uploaded thumbnail, even one that is newer than this page. */
  let isThumbnailChosen = false;

  thumbnail.input.addEventListener("change", () => (isThumbnailChosen = true));
  playStart.addEventListener("click", () => selection.play("start"));
  playEnd.addEventListener("click", () => selection.play("end"));
  all.addEventListener("click", () => selection.selectAll());
  video.addEventListener("error", () => (unplayable.hidden = false));

  const fill = (trim: Trim, url = originalUrl(uuid)) => {
    selection.load(trim, url);
    stored = { start: start.value, end: end.value };
    reviewed.hidden = !trim.reviewed;
    thumbnail.row.hidden = !trim.hasVideo;
    if (!isThumbnailChosen) thumbnail.input.checked = !trim.uploadedThumbnail;
  };
  const hasChanges = () =>
    !!stored && (start.value !== stored.start || end.value !== stored.end || start.isTyped || end.isTyped);

  /** Shows what someone else has saved. A moved cut changes the original too, so that is loaded again. */
  function showOtherRevision(latest: Revised<Trim>): void {
    const selected = hasChanges() && { start: start.value, end: end.value };
    revision = latest.revision;
    const url = `${originalUrl(uuid)}?${encodeURIComponent(revision)}`;
    selection.timeline.forgetFrames();
    fill(latest.reply, url);
    if (selected) [start.value, end.value] = [selected.start, selected.end];
    video.src = url;
    selection.show("start");
    onOtherTrim?.(latest.reply);
  }

  /** An unsaved selection keeps its revision, so that Save reports the conflict. */
  async function refresh(): Promise<void> {
    const before = revision;
    const latest = await getRevisedTrim(uuid);
    if (!stored || revision !== before) return;
    if (!isThumbnailChosen) thumbnail.input.checked = !latest.reply.uploadedThumbnail;
    if (latest.revision !== revision && !hasChanges()) showOtherRevision(latest);
  }

  async function store(change: Parameters<typeof putTrim>[1]): Promise<Trim> {
    try {
      return await putTrim(uuid, change, revision);
    } catch (error) {
      if (!isOutdated(error)) throw error;
      const latest = await getRevisedTrim(uuid);
      showOtherRevision(latest);
      const times = { start: figures(latest.reply.start / 1000), end: figures(latest.reply.end / 1000) };
      throw new Mistake(start.text, "conflict.trim", times);
    }
  }

  // The timeline is edited in another tab.
  const onReturn = () => {
    if (!root.isConnected) removeEventListener("focus", onReturn);
    else refresh().catch(reportOutage);
  };
  addEventListener("focus", onReturn);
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
    const latest = await getRevisedTrim(uuid);
    revision = latest.revision;
    fill(latest.reply);
    if (video.played.length > 0 && !video.error) return; // the user may have found the place to cut
    video.src = originalUrl(uuid);
    selection.show("start");
  });
  return {
    hasChanges,
    refresh,
    restoresMedia: () => !!stored && (start.value < stored.start || end.value > stored.end),
    prepare: async () => {
      selection.check();
      const choice = isThumbnailChosen && { keepThumbnail: !thumbnail.input.checked };
      const change = { start: start.value, end: end.value, ...choice };
      return async () => {
        const trim = await store(change);
        const undoesReview = !reviewed.hidden && !trim.reviewed;
        isThumbnailChosen = false;
        fill(trim);
        const latest = await getRevisedTrim(uuid).catch(reportOutage);
        // Otherwise someone else has saved already, which the next Save reports.
        if (latest && isSameTrim(latest.reply, trim)) revision = latest.revision;
        selection.show("start");
        await saved(trim, undoesReview);
      };
    },
  };
}
