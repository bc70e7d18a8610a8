// Uploads files and folders into the library.
import { privacy } from "../api/lives.ts";
import type { Me } from "../api/session.ts";
import { find } from "../dom.ts";
import { explain } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { hush, say, t } from "../i18n.ts";
import { playlistNamed, uploadAll } from "../upload/batch.ts";
import "../words/library.ts";
import { coverSender } from "./covers.ts";
import type { FirstMusic } from "./first-music.ts";
import { audioExtensions, filesOfKind, imageExtensions, playlistExtensions, playlistName } from "./folder.ts";

export function showUploadForm(shown: boolean): void {
  find("#library-upload").hidden = !shown;
  find("#upload-toggle").setAttribute("aria-expanded", String(shown));
}

async function offerFirstMusic(me: Me): Promise<FirstMusic | undefined> {
  if (!me.stations?.length) return undefined;
  const { FirstMusic } = await import("./first-music.ts");
  const firstMusic = new FirstMusic(me);
  await firstMusic.offer();
  return firstMusic;
}

/** Calls onReady whenever more tracks can be played. */
export async function startUploads(me: Me, onReady: () => void): Promise<void> {
  const firstMusic = await offerFirstMusic(me).catch(reportOutage);
  const toggle = find<HTMLButtonElement>("#upload-toggle");
  const outcome = find("#upload-outcome");
  let sending = false;

  async function send(chosen: File[]): Promise<void> {
    if (sending) return;
    const files = filesOfKind(chosen, audioExtensions);
    const playlists = filesOfKind(chosen, playlistExtensions);
    if (files.length === 0) return say(outcome, playlists.length > 0 ? "library.import.none" : "library.upload.empty");
    hush(outcome);
    sending = toggle.disabled = true;
    try {
      const typed = find<HTMLInputElement>("#upload-playlist").value.trim();
      const name = typed || (firstMusic?.wanted ? t("library.playlist.default") : "");
      // A playlist file with the same name decides the tracks and their order.
      const isImported = playlists.some((file) => playlistName(file, playlists) === name);
      const playlist = isImported ? undefined : await playlistNamed(me.username, name);
      const details = { channelId: me.channels[0]?.id ?? 0, privacy: privacy.private, storeAsMp3: true };
      showUploadForm(false);
      const onTrack = () => {
        onReady();
        void firstMusic?.start(name);
      };
      const onAllSent = async (uuids: Map<File, string | undefined>, stop: AbortSignal) => {
        if (playlists.length > 0) {
          const { importPlaylists } = await import("./playlists.ts");
          await importPlaylists(me.username, playlists, uuids, stop);
          onReady();
        }
        await firstMusic?.startWhenReady(name, uuids.values(), stop);
      };
      await uploadAll(files, details, playlist, { onReady: onTrack, onFileSent: coverSender(chosen), onAllSent });
    } catch (error) {
      const { key, args } = explain(error);
      say(outcome, key, args);
    } finally {
      sending = toggle.disabled = false;
    }
  }

  function connect(button: HTMLElement, input: HTMLInputElement): void {
    button.addEventListener("click", () => input.click());
    input.addEventListener("change", () => {
      void send(Array.from(input.files ?? []));
      input.value = "";
    });
  }

  const extensions = [...audioExtensions, ...playlistExtensions, ...imageExtensions];
  find<HTMLInputElement>("#upload-file").accept = extensions.join(",");
  connect(find("#choose-files"), find<HTMLInputElement>("#upload-file"));
  connect(find("#choose-folder"), find<HTMLInputElement>("#upload-folder"));
  toggle.hidden = false;
  toggle.addEventListener("click", () => showUploadForm(toggle.getAttribute("aria-expanded") !== "true"));
  addEventListener("beforeunload", (event) => {
    if (sending) event.preventDefault();
  });
}
