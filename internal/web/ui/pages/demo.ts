// The page of `shoal demo`: the main stage beside a drawing of the system that delivers it.
import { getNode } from "../api/lives.ts";
import { getMe } from "../api/session.ts";
import { countIn } from "../audience.ts";
import { el, find } from "../dom.ts";
import { number, remember, remembered, say, t } from "../i18n.ts";
import { Player } from "../player/player.ts";
import { Stage } from "../player/view/stage.ts";
import { logIn } from "../tour/api.ts";
import { showCluster } from "../tour/cluster.ts";
import { showProblem } from "../tour/problem.ts";
import { showTour } from "../tour/tour.ts";
import "../words/tour.ts";
import "../words/watch.ts";
import { part, startPage } from "./common.ts";

const stream = "demo";
/** In ms. */
const latencyInterval = 500;

/** Logs in with the secret in a printed link, and removes the secret from the address bar. */
async function enter(): Promise<void> {
  const secret = location.hash.slice(1);
  const toStudio = part(2) === "studio";
  history.replaceState(null, "", "/demo");
  if (secret) await logIn(secret);
  await getMe();
  if (toStudio) location.replace(`/studio/${stream}`);
}

function startPlayer(): Player {
  if (remembered("shoal.captions") === null) remember("shoal.captions", "en");
  const video = el("video", { playsinline: true, preload: "auto" });
  video.muted = true;
  const player = new Player(video, stream, true);
  new Stage(find("#player"), player);
  countIn(player);
  return player;
}

function showLatency(player: Player): void {
  const position = player.phase === "playing" ? player.position() : undefined;
  find("#latency").textContent = position ? t("stats.seconds", { n: number(position.delay, 2) }) : "–";
  say(find("#latency-hint"), player.sharing.choice === "on" ? "tour.latency.sharing" : "tour.latency");
}

startPage();
if (["start", "studio"].includes(part(2))) await enter().catch(showProblem);
const player = startPlayer();
if (part(2) === "sharing") player.sharing.enableOnce();
find("#second-tab").addEventListener("click", () => {
  if (player.sharing.choice === "on") return;
  player.sharing.enableOnce();
  // Only viewers of one server can share. Loading again asks the cluster which one that is.
  player.load(stream, true);
});
setInterval(() => showLatency(player), latencyInterval);
showCluster(player);
getNode().then(showTour, showProblem);
