// The dialog of Download all. It checks the videos first, because a browser hides why a download fails.
import { type AiredTalk, archiveUrl, isTalk, maxArchiveVideos, planArchive } from "../api/afterwards.ts";
import { privacy } from "../api/lives.ts";
import { checkbox } from "../controls.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { bytes, type Key, number, plural, say } from "../i18n.ts";
import { text } from "../studio/text.ts";
import "../words/afterwards.ts";

interface Item {
  id: number;
  privacy: number;
}

/** Leaves out the pauses. */
export function replaysOf(talks: AiredTalk[]): Item[] {
  return talks.filter(isTalk).flatMap((talk) => talk.replays);
}

export async function offerArchive(videos: Item[]): Promise<void> {
  const content = el("div", { class: "form" });
  openDialog("archive-dialog", { key: "after.zip" }, content);
  if (videos.length > maxArchiveVideos) {
    content.append(text("p", "after.zip.tooMany", { role: "status" }, { n: number(maxArchiveVideos) }));
    return;
  }
  await showPlan(content, videos, false);
  content.querySelector<HTMLElement>("#archive-link")?.focus();
}

/** @param includeMarked includes the videos that may contain a refused talk */
async function showPlan(content: HTMLElement, videos: Item[], includeMarked: boolean): Promise<void> {
  const status = text("p", "after.zip.checking", { role: "status" });
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  content.replaceChildren(status, failure);
  const ids = videos.map((video) => video.id);
  const plan = await planArchive(ids, includeMarked).catch((error) => showFailure(failure, error));
  const count = plan?.videos.length ?? 0;
  status.hidden = count === 0;
  if (plan?.missing.length) content.append(listTitles("after.zip.missing", plan.missing));
  if (plan?.marked.length) {
    const include = checkbox("after.zip.includeMarked", "archive-marked");
    include.input.checked = includeMarked;
    include.input.addEventListener("change", async () => {
      await showPlan(content, videos, include.input.checked);
      content.querySelector<HTMLElement>("#archive-marked")?.focus();
    });
    content.append(listTitles("after.zip.marked", plan.marked, include.row));
  }
  if (!plan || count === 0) return;

  say(status, plural("after.zip.contents", count), { n: number(count), size: bytes(plan.bytes) });
  const restricted = videos.filter((video) => video.privacy !== privacy.public && plan.videos.includes(video.id));
  if (restricted.length > 0) content.append(text("p", "after.zip.restricted", {}, { n: number(restricted.length) }));
  const href = archiveUrl(plan.videos, includeMarked);
  const link = text("a", "after.download", { id: "archive-link", class: "button strong", href, download: true });
  link.addEventListener("click", () => content.closest("dialog")?.close());
  content.append(text("p", "after.zip.hint", { class: "hint" }), el("div", { class: "form-actions" }, link));
}

function listTitles(key: Key, titles: string[], ...more: Node[]): HTMLElement {
  const list = el("ul", {}, ...titles.map((title) => el("li", { dir: "auto" }, title)));
  return el("div", { class: "notice", role: "alert" }, text("p", key), list, ...more);
}
