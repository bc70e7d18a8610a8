// One of my videos: what is said of it, who may see it, its poster, and its end.
import { ignoreFailure } from "../api/call.ts";
import { getLive } from "../api/lives.ts";
import { privacy } from "../api/lives.ts";
import { getMe } from "../api/session.ts";
import { changeVideo, deleteVideo, getVideo, stateOf, type Video, type VideoDetails } from "../api/videos.ts";
import { fillChannels, PrivacyChoice } from "../choices.ts";
import { confirmed } from "../confirm.ts";
import { find } from "../dom.ts";
import { explainRefusal } from "../download.ts";
import { reportOutage } from "../failure-notice.ts";
import { explain, showFailure } from "../failure.ts";
import { entries, field, Mistake, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { showMaking } from "../making.ts";
import { timelineUrl } from "../timeline/url.ts";
import "../words/afterwards.ts";
import "../words/comments.ts";
import "../words/my.ts";
import "../words/trim.ts";
import "../words/upload.ts";
import { nameTab, part, startMyPage } from "./common.ts";

const me = await startMyPage();
find("#content").hidden = true; // until there is something in it
const ref = part(3);
const form = find<HTMLFormElement>("#video-form");
const value = (name: string) => field(form, name).value;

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
  field(form, "name").value = video.name;
  field(form, "description").value = video.description ?? "";
  field(form, "tags").value = (video.tags ?? []).join(", ");
  field(form, "download").checked = video.downloadEnabled ?? true;
  field<HTMLSelectElement>(form, "comments").value = String(video.commentsPolicy?.id ?? 1);
  // A moderator edits videos of channels that are not theirs: those stay where they are.
  const mine = me.channels.some((c) => c.id === video.channel.id);
  fillChannels(field<HTMLSelectElement>(form, "channel"), mine ? me.channels : [{ ...video.channel }], video.channel.id);
  const who = new PrivacyChoice(form, video.privacy.id, video.privacy.id === privacy.protected);
  const panels = import("../replay/panels.ts").then(({ EditorPanels }) => new EditorPanels(video, mine, showChapters));
  panels.catch((error) => showFailure(find("#failure"), error, () => location.reload()));
  if (made) showReady();
  else showMaking(video.uuid, showReady);

  function showReady(): void {
    find("#watch").hidden = false;
    void showDownload(video);
    void panels.then((loaded) => loaded.showPlayer());
  }

  /** Trimming moves the chapters in the description. An unsaved edit stays. */
  function showChapters(description: string): void {
    const saved = (video.description ?? "").replaceAll("\r\n", "\n");
    if (value("description") === saved) field(form, "description").value = description;
    video.description = description;
  }

  onSubmit(form, {
    send: async () => {
      const passwords = who.typed();
      const change = { name: value("name").trim(), description: value("description"), privacy: who.value, tags: tags(), downloadEnabled: field(form, "download").checked };
      const commentsPolicy = Number(field<HTMLSelectElement>(form, "comments").value);
      const channelId = Number(field<HTMLSelectElement>(form, "channel").value);
      await changeVideo(video.uuid, { ...change, commentsPolicy, ...(mine ? { channelId } : {}), ...(passwords ? { videoPasswords: passwords } : {}) });
      who.saved();
      void waitsForUplink().then((waits) => (find("#saved-later").hidden = !waits));
      name(change.name);
      video.description = change.description;
      void panels.then((loaded) => loaded.sharing.refresh());
      void showDownload(video);
    },
    done: "form.saved",
  });
  startDelete(video);
}

function name(text: string): void {
  find("#name").textContent = text;
  nameTab(text);
}

/** PeerTube takes five tags of 2 to 30 characters. */
function tags(): string[] {
  const typed = entries(value("tags"));
  if (typed.length > 5 || typed.some((t) => t.length < 2 || t.length > 30)) throw new Mistake(field(form, "tags"), "video.tags.wrong");
  return typed;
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
      location.assign("/my/videos");
    } catch (e) {
      const { key, args } = explain(e);
      say(said, key, args);
      said.classList.add("bad");
    }
  });
}

void begin();
