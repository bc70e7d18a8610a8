// Downloading, restricting and deleting several videos at once.
import { ignoreFailure } from "../api/call.ts";
import { getMe } from "../api/session.ts";
import { deleteVideo, type Video } from "../api/videos.ts";
import { confirmed } from "../confirm.ts";
import { el, find } from "../dom.ts";
import { explain, showFailure } from "../failure.ts";
import { number, say } from "../i18n.ts";
import { text } from "../studio/text.ts";
import { BulkActions } from "./bulk.ts";
import type { VideoFilter } from "./filter.ts";

/** @param reload redraws the list */
export function startBulkActions(filter: VideoFilter, reload: () => Promise<void>): BulkActions {
  const matching = async () => (await filter.all()).filter((video) => !video.isLive);
  const bulk = new BulkActions(matching);
  const apply = async (videos: Video[], change: (video: Video) => Promise<void>) => {
    bulk.clear();
    await applyToEach(videos, change);
    await reload();
  };

  find("#download-all").addEventListener("click", () => {
    matching().then(download, (error) => showFailure(find("#failure"), error));
  });
  bulk.add("after.download", "bulk-download", download);
  bulk.add("after.privacy", "bulk-privacy", async (videos) => {
    const { askPrivacy } = await import("./privacy.ts");
    const pauses = videos.filter((video) => filter.isPause(video)).length;
    askPrivacy(videos.length, pauses, (change) => apply(videos, change));
  });
  const remove = bulk.add("video.delete", "bulk-delete", async (videos) => {
    const args = { n: number(videos.length) };
    const agreed = await confirmed({
      title: "after.delete.title",
      text: "after.delete.text",
      args,
      yes: "video.delete",
    });
    if (agreed) await apply(videos, (video) => deleteVideo(video.uuid));
  });
  remove.classList.add("danger");
  return bulk;
}

async function download(videos: Video[]): Promise<void> {
  const { offerArchive } = await import("../afterwards/download.ts");
  return offerArchive(videos.map((video) => ({ id: video.id, privacy: video.privacy.id })));
}

/** Changes one video at a time, and lists those that fail. */
async function applyToEach(videos: Video[], change: (video: Video) => Promise<void>): Promise<void> {
  const total = number(videos.length);
  const progress = text("p", "after.done", {}, { n: number(0), total });
  const result = find("#bulk-result");
  result.replaceChildren(progress);
  result.focus();
  let done = 0;
  for (const video of videos) {
    try {
      await change(video);
      done++;
      say(progress, "after.done", { n: number(done), total });
    } catch (error) {
      const { key, args } = explain(error);
      result.append(el("p", { class: "notice" }, el("strong", {}, video.name), text("span", key, {}, args)));
    }
  }
  const me = await getMe().catch(ignoreFailure);
  if (done > 0 && me?.noQuorum) result.append(text("p", "video.saved.noUplink", { class: "notice" }));
}
