// The player alone, for a frame in another page: of a video, or of a playlist (/video-playlists/embed/UUID), one video after another. Of
// PeerTube's parameters, autoplay, muted, start, stop, loop, playlistPosition, api and scope are taken; all others are let pass.
import { failed, ignoreFailure } from "../api/call.ts";
import { countIn } from "../audience.ts";
import { creditLine } from "../credit.ts";
import { fullTitle } from "../dated-title.ts";
import { el, find } from "../dom.ts";
import { reloadViewerPage } from "../early.ts";
import { adaptToSandbox } from "../embed/sandbox.ts";
import { Gate } from "../gate.ts";
import { asked } from "../order.ts";
import { Player } from "../player/player.ts";
import { type Key, say } from "../i18n.ts";
import { Stage } from "../player/view/stage.ts";
import { offerRadio } from "../radio/load.ts";
import "../words/playlists.ts";
import "../words/watch.ts";
import { moment, nameTab, part, startPage } from "./common.ts";

startPage();

const parameters = new URLSearchParams(location.search);

async function openPlaylist(ref: string, position: string | null) {
  const { PlaylistEmbed } = await import("../embed/playlist.ts");
  return PlaylistEmbed.open(ref, position);
}

/** Opens the playlist of /video-playlists/embed/UUID. If nothing can be played, it says so and never returns. */
async function requirePlaylist() {
  let problem: Key = "playlists.embed.empty";
  try {
    const opened = await openPlaylist(part(3), parameters.get("playlistPosition"));
    if (opened) return opened;
  } catch (e) {
    problem = failed(e, 404) ? "playlists.embed.missing" : "failure.offline";
    if (e instanceof TypeError || failed(e, 0)) reloadViewerPage();
  }
  say(find("#none"), problem);
  find("#none").hidden = false;
  return new Promise<never>(() => undefined);
}

/** Opens the playlist of /videos/embed/UUID?playlist=UUID&at=POSITION. The video also plays without it. */
async function optionalPlaylist() {
  const here = asked();
  const opened = here && (await openPlaylist(here.ref, String(here.at)).catch(ignoreFailure));
  return opened?.entry.video.uuid === part(3) ? opened : undefined;
}

const playlist = await (part(1) === "video-playlists" ? requirePlaylist() : optionalPlaylist());
const wants = (name: string) => ["1", "true"].includes(parameters.get(name) ?? "");
const video = el("video", { playsinline: true, preload: "auto" });
video.muted = wants("muted");
const player = new Player(video, playlist?.entry.video.uuid ?? part(3), wants("autoplay"), moment("start") || (playlist?.entry.startTimestamp ?? 0));
new Stage(find("#player"), player);
const gate = new Gate(player);
find("#player").before(gate.root);
adaptToSandbox(player, gate.root);
countIn(player);
find("#player").append(creditLine(player));
offerRadio(player, find("#player"));
let entry = playlist?.entry;
let stop = moment("stop") || (entry?.stopTimestamp ?? 0);
video.addEventListener("timeupdate", () => {
  if (entry !== playlist?.entry) {
    entry = playlist?.entry;
    stop = entry?.stopTimestamp ?? 0;
  }
  if (stop === 0 || !player.replaying || video.currentTime < stop) return;
  stop = 0; // who plays on wants more
  if (!playlist?.go(1)) player.pause();
});
player.onChange(() => {
  find("#partial").hidden = !player.live?.partial;
  video.loop = wants("loop") && player.replaying;
  find("#player").hidden = player.phase === "locked" || player.phase === "login" || player.phase === "forbidden";
  if (player.live) nameTab(fullTitle(player.live));
});
playlist?.attach(player, find("#player"));
if (wants("api") && parent !== window) {
  const { Remote } = await import("../player/remote.ts");
  new Remote(player, parameters.get("scope") ?? "peertube", playlist);
}
