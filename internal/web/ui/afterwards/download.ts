// The dialog of Download all. It checks the videos first, because a browser hides why a download fails.
import { type AiredTalk, archiveUrl, maxArchiveVideos, planArchive } from "../api/afterwards.ts";
import { privacy } from "../api/lives.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { bytes, number, plural, say } from "../i18n.ts";
import { text } from "../studio/text.ts";
import "../words/afterwards.ts";

interface Item {
  id: number;
  privacy: number;
}

/** Leaves out the pauses, and whatever exists of talks that were not to be recorded. */
export function replaysOf(talks: AiredTalk[]): Item[] {
  return talks.filter((talk) => talk.talk && !talk.doNotRecord).flatMap((talk) => talk.replays);
}

export async function offerArchive(videos: Item[]): Promise<void> {
  const status = text("p", "after.zip.checking", { role: "status" });
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  const content = el("div", { class: "form" }, status, failure);
  openDialog("archive-dialog", { key: "after.zip" }, content);
  if (videos.length > maxArchiveVideos) {
    say(status, "after.zip.tooMany", { n: number(maxArchiveVideos) });
    return;
  }
  const plan = await planArchive(videos.map((video) => video.id)).catch((error) => showFailure(failure, error));
  const count = plan?.videos.length ?? 0;
  status.hidden = count === 0;
  if (plan?.missing.length) {
    const titles = el("ul", {}, ...plan.missing.map((title) => el("li", { dir: "auto" }, title)));
    content.append(el("div", { class: "notice", role: "alert" }, text("p", "after.zip.missing"), titles));
  }
  if (!plan || count === 0) return;

  say(status, plural("after.zip.contents", count), { n: number(count), size: bytes(plan.bytes) });
  const restricted = videos.filter((video) => video.privacy !== privacy.public && plan.videos.includes(video.id));
  if (restricted.length > 0) content.append(text("p", "after.zip.restricted", {}, { n: number(restricted.length) }));
  const href = archiveUrl(plan.videos);
  const link = text("a", "after.download", { id: "archive-link", class: "button strong", href, download: true });
  link.addEventListener("click", () => content.closest("dialog")?.close());
  content.append(text("p", "after.zip.hint", { class: "hint" }), el("div", { class: "form-actions" }, link));
  link.focus();
}
