// One of my videos: what is said of it, who may see it, its poster, and its end.
import { getLive } from "../api/lives.ts";
import { privacy } from "../api/lives.ts";
import { getMe } from "../api/session.ts";
import { changeVideo, cardOf, deleteVideo, getVideo, putPoster, stateOf, type Video, type VideoDetails } from "../api/videos.ts";
import { startCaptions } from "../captions.ts";
import { picture } from "../card.ts";
import { fillChannels, PrivacyChoice } from "../choices.ts";
import { confirmed } from "../confirm.ts";
import { find } from "../dom.ts";
import { explain, showFailure } from "../failure.ts";
import { entries, field, Mistake, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { showMaking } from "../making.ts";
import { poster } from "../picture.ts";
import { publishingSection } from "../publishing/video.ts";
import "../words/comments.ts";
import "../words/my.ts";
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
  void showDownload(video);
  const made = stateOf(video) !== "making" && stateOf(video) !== "unmade";
  find("#watch").hidden = !made;
  if (!made) showMaking(video.uuid, () => void appear(video));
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
  const sharing = import("../sharing/panel.ts").then(({ SharePanel }) => new SharePanel(video.uuid));
  void sharing.then((panel) => panel.refresh());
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
      void sharing.then((panel) => panel.refresh());
      void showDownload(video);
    },
    done: "form.saved",
  });
  startPoster(video);
  startTrim(video);
  find("#trim").hidden = video.isLive || !made;
  import("../replay/audience.ts").then((a) => a.showAudience(find("#audience"), video.uuid)).catch(() => undefined); // the rest of the page works without it
  find("#captions-form").hidden = video.isLive;
  if (!video.isLive) startCaptions(video.uuid, video.language?.id ?? "");
  if (mine && !video.isLive) find("#poster-form").before(publishingSection(video.uuid));
  startDelete(video);
}

/** The video can be watched now. */
async function appear(video: Video): Promise<void> {
  find("#watch").hidden = false;
  find("#trim").hidden = false;
  void showDownload(video);
  find("#poster").replaceChildren(picture(cardOf(await getVideo(video.uuid))));
}

function startTrim(video: Video): void {
  // Trimming moves the chapters in the description, and may replace the thumbnail.
  const saved = async () => {
    const now = await getVideo(video.uuid);
    const lines = (text: string | null | undefined) => (text ?? "").replaceAll("\r\n", "\n");
    if (value("description") === lines(video.description)) field(form, "description").value = now.description ?? "";
    video.description = now.description ?? "";
    find("#poster").replaceChildren(picture(cardOf(now)));
  };
  const editor = find("#trim-editor");
  const open = () => void import("../replay/trim.ts").then((t) => t.showTrim(editor, video.uuid, saved));
  editor.addEventListener("toggle", open, { once: true });
  // After a cut has moved, the trim editor's times are those of the old recording.
  const moved = () => {
    editor.removeEventListener("toggle", open);
    editor.replaceChildren(find("summary", editor));
    open();
  };
  if (!video.isLive) import("../afterwards/cut-offer.ts").then((c) => c.offerCut(find("#trim"), video.uuid, moved)).catch(() => undefined);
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

async function showDownload({ uuid }: Video): Promise<void> {
  const { downloadUrl = "" } = (await getLive(uuid).catch(() => undefined)) ?? {};
  find("#download").hidden = downloadUrl === "";
  if (downloadUrl) find<HTMLAnchorElement>("#download").href = downloadUrl;
}

function startPoster(video: Video): void {
  const box = find("#poster");
  const show = (v: Video) => box.replaceChildren(picture(cardOf(v)));
  show(video);
  const posters = find<HTMLFormElement>("#poster-form");
  const input = field(posters, "poster");
  onSubmit(posters, {
    send: async () => {
      const file = input.files?.[0];
      if (!file) throw new Mistake(input, "form.missing");
      const jpeg = await poster(file).catch(() => {
        throw new Mistake(input, "video.poster.wrong");
      });
      await putPoster(video.uuid, jpeg);
      input.value = "";
      show(await getVideo(video.uuid));
    },
    done: "video.poster.done",
  });
}

/** Reports whether changes stay on this board for now, because its public server is unreachable. */
async function waitsForUplink(): Promise<boolean> {
  const now = await getMe().catch(() => undefined);
  return Boolean(now?.noQuorum && now.queuesChanges);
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
