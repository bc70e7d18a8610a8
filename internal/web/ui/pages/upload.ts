// The upload page: one file with a title, or many that are titled from their tags.
import { privacy } from "../api/lives.ts";
import type { VideoChange } from "../api/videos.ts";
import { fillChannels, PrivacyChoice } from "../choices.ts";
import { find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { explain } from "../failure.ts";
import { field, Mistake, onSubmit } from "../form.ts";
import { bytes, hush, say, span } from "../i18n.ts";
import { showMaking } from "../making.ts";
import { filePicker } from "../parts/file-picker.ts";
import { nameOf, Transfer } from "../upload/transfer.ts";
import "../words/my.ts";
import "../words/errors.ts";
import "../words/upload.ts";
import { startMyPage } from "./common.ts";

const me = await startMyPage();
const form = find<HTMLFormElement>("#upload-form");
const input = field(form, "file");
filePicker(input);
const named = field(form, "name");
const music = field(form, "music");
fillChannels(field<HTMLSelectElement>(form, "channel"), me.channels);
// A station's music must not appear on the site and in its podcast.
music.checked = new URLSearchParams(location.search).has("station");
const who = new PrivacyChoice(form, music.checked ? privacy.private : privacy.public, false);
const told = find("#told");
let sending = false;

const chosenFiles = () => Array.from(input.files ?? []);
const loadBatch = () => import("../upload/batch.ts");
const isBatch = () => music.checked || chosenFiles().length > 1;

function showFields(): void {
  say(find("h1"), music.checked ? "upload.heading.music" : "upload.heading");
  find("#upload-music-row").hidden = !music.checked && !chosenFiles().some((file) => file.type.startsWith("audio/"));
  find("#upload-name-row").hidden = isBatch();
  find("#upload-playlist-row").hidden = !isBatch();
  if (isBatch()) void loadBatch().then((b) => b.offerPlaylists(me.username)).catch(reportOutage);
}

showFields();
music.addEventListener("change", showFields);
input.addEventListener("change", () => {
  const [file] = chosenFiles();
  if (file && named.value === "") named.value = nameOf(file);
  showFields();
});
addEventListener("beforeunload", (e) => {
  if (sending) e.preventDefault();
});

onSubmit(form, {
  send: async () => {
    const [file] = chosenFiles();
    if (!file) throw new Mistake(input, "form.missing");
    if (file.size === 0 && !isBatch()) throw new Mistake(input, "upload.empty");
    const passwords = who.typed();
    const about: VideoChange = {
      name: named.value.trim(),
      channelId: Number(field<HTMLSelectElement>(form, "channel").value),
      privacy: who.value,
      ...(passwords ? { videoPasswords: passwords } : {}),
    };
    const batch = isBatch() ? await loadBatch() : undefined;
    const playlist = await batch?.playlistNamed(me.username, field(form, "playlist").value.trim());
    const done = batch
      ? batch.uploadAll(chosenFiles(), { ...about, storeAsMp3: music.checked }, playlist)
      : send(file, about.name ?? "", await Transfer.begin(file, about));
    form.hidden = true;
    sending = true;
    void done.finally(() => {
      sending = false;
    });
  },
});

/** A full bar next to an error would look like success. */
function hideProgress(hidden = true): void {
  find("#progress").hidden = hidden;
  find("#sent").hidden = hidden;
}

/** Sends a single file, and then shows its processing. */
async function send(file: File, name: string, transfer: Transfer): Promise<void> {
  find("#sending").hidden = false;
  find("#sending-name").textContent = name;
  find("#sending-name").focus();
  const stop = new AbortController();
  find("#stop").addEventListener("click", () => stop.abort(), { once: true });
  const began = Date.now();
  const first = transfer.sent.have;
  const show = (have: number) => {
    find<HTMLProgressElement>("#progress").value = (100 * have) / file.size;
    const args = { done: bytes(have), size: bytes(file.size) };
    const took = (Date.now() - began) / 1000;
    if (took < 5 || have <= first) say(find("#sent"), "upload.sending", args);
    else say(find("#sent"), "upload.sending.left", { ...args, time: span((took / (have - first)) * (file.size - have)) });
  };
  try {
    const uuid = await transfer.finish(stop.signal, show, (lost) => (lost ? say(told, "upload.broken") : hush(told)));
    say(told, uuid ? "upload.there" : "upload.stopped");
    if (!uuid) return;
    const see = find<HTMLAnchorElement>("#see");
    see.href = `/my/videos/${uuid}`;
    see.hidden = false;
    showMaking(uuid, () => {
      see.href = `/w/${uuid}`;
    }, (failed) => {
      hideProgress(failed);
      told.hidden = failed;
    });
  } catch (e) {
    const { key, args } = explain(e);
    say(told, key, args);
    hideProgress();
  } finally {
    find("#stop").hidden = true;
  }
}
