// One of my videos: what is said of it, who may see it, its poster, and its end.
import { ignoreFailure } from "../api/call.ts";
import { getLive } from "../api/lives.ts";
import { getMe } from "../api/session.ts";
import { deleteVideo, getVideo, stateOf, type Video, type VideoDetails } from "../api/videos.ts";
import { confirmed } from "../confirm.ts";
import { find } from "../dom.ts";
import { explainRefusal } from "../download.ts";
import { reportOutage } from "../failure-notice.ts";
import { explain, showFailure } from "../failure.ts";
import { say } from "../i18n.ts";
import { showMaking } from "../making.ts";
import { discardUnsaved } from "../parts/unsaved.ts";
import { AccessPart, DetailsPart } from "../replay/details.ts";
import type { EditorPanels } from "../replay/panels.ts";
import { startSave } from "../replay/save.ts";
import { timelineUrl } from "../timeline/url.ts";
import "../words/comments.ts";
import "../words/my.ts";
import "../words/trim.ts";
import "../words/upload.ts";
import { nameTab, part, startMyPage } from "./common.ts";

const me = await startMyPage();
find("#content").hidden = true; // until there is something in it
const ref = part(3);
const form = find<HTMLFormElement>("#video-form");

async function begin(): Promise<void> {
  let video: VideoDetails;
  try {
    video = await getVideo(ref);
    showFailure(find("#failure"), undefined);
  } catch (e) {
    showFailure(find("#failure"), e, () => void begin());
    return;
  }
  find("#content").hidden = false;
  const uuid = encodeURIComponent(video.uuid);
  find<HTMLAnchorElement>("#watch").href = `/w/${uuid}`;
  find<HTMLAnchorElement>("#studio").href = `/studio/${uuid}`;
  find("#studio").hidden = !video.isLive;
  const made = stateOf(video) !== "making" && stateOf(video) !== "unmade";
  find("#watch").hidden = !made;
  name(video.name);
  const details = new DetailsPart(form, video, name);
  // A moderator edits videos of channels that are not theirs: those stay where they are.
  const mine = me.channels.some((c) => c.id === video.channel.id);
  const access = new AccessPart(form, video, mine ? me.channels : [{ ...video.channel }]);
  let loaded: EditorPanels | undefined;
  const panels = import("../replay/panels.ts").then(({ EditorPanels }) => {
    loaded = new EditorPanels(video, mine, () => details.refresh());
    return loaded;
  });
  panels.catch((error) => showFailure(find("#failure"), error, () => location.reload()));
  if (made) showReady();
  else showMaking(video.uuid, showReady);

  function showReady(): void {
    find("#watch").hidden = false;
    void showDownload(video);
    void panels.then((editor) => editor.showPlayer());
  }

  async function showMark(): Promise<void> {
    const { showMarkNotice } = await import("../review/notice.ts");
    await showMarkNotice(find("#marked"), video.uuid, showReviewed);
    if (!find("#marked").hidden) await access.refresh(); // a wider trim can undo a review
  }

  async function showReviewed(): Promise<void> {
    find("#name").focus();
    showReady();
    void loaded?.sharing.refresh();
    await Promise.all([access.refresh(), showMark()]);
  }

  if (video.mayContainRefusedTalk) showMark().catch(reportOutage);
  startSave(form, { details, access, media: () => loaded?.parts ?? {} }, async () => {
    if (!video.isLive) showMark().catch(reportOutage);
    void waitsForUplink().then((waits) => (find("#saved-later").hidden = !waits));
    void loaded?.sharing.refresh();
    void showDownload(video);
    await loaded?.reload().catch(reportOutage);
  });
  startDelete(video);
  addEventListener("focus", () => details.refresh().catch(reportOutage));
}

function name(text: string): void {
  find("#name").textContent = text;
  nameTab(text);
}

explainRefusal(find("#download"), find("#download-failure"));

async function showDownload({ uuid, isLive }: Video): Promise<void> {
  const live = await getLive(uuid).catch(reportOutage);
  const downloadUrl = live?.downloadUrl ?? "";
  find<HTMLAnchorElement>("#timeline-link").href = timelineUrl(uuid, isLive ? undefined : uuid);
  for (const id of ["#timeline-link", "#timeline-hint"]) find(id).hidden = !live || Boolean(live.uploaded);
  find("#download").hidden = downloadUrl === "";
  if (downloadUrl) find<HTMLAnchorElement>("#download").href = downloadUrl;
}

/** Reports whether changes stay on this server for now, because the others are unreachable. */
async function waitsForUplink(): Promise<boolean> {
  const now = await getMe().catch(ignoreFailure);
  return Boolean(now?.noQuorum);
}

function startDelete(video: Video): void {
  const said = find("#deleted");
  find("#delete").addEventListener("click", async () => {
    const text = (await waitsForUplink()) ? "video.delete.text.noUplink" : "video.delete.text";
    if (!(await confirmed({ title: "video.delete.title", text, args: { name: video.name }, yes: "video.delete" }))) return;
    try {
      await deleteVideo(video.uuid);
      discardUnsaved();
      location.assign("/my/videos");
    } catch (e) {
      const { key, args } = explain(e);
      say(said, key, args);
      said.classList.add("bad");
    }
  });
}

void begin();
