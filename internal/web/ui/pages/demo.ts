// The pages of `shoal demo`: the links that log in, and the tour's steps that have a player.
import { getMe } from "../api/session.ts";
import { countIn } from "../audience.ts";
import { el, find } from "../dom.ts";
import { type Key, remember, remembered, say } from "../i18n.ts";
import { Player } from "../player/player.ts";
import { Stage } from "../player/view/stage.ts";
import { logIn } from "../tour/api.ts";
import { clusterControls } from "../tour/cluster.ts";
import { showProblem } from "../tour/problem.ts";
import { sharingControls } from "../tour/sharing.ts";
import "../words/demo.ts";
import "../words/tour.ts";
import "../words/watch.ts";
import { part, startPage } from "./common.ts";

async function enter(destination: string): Promise<void> {
  // Opening a newer link in the same tab changes only the fragment.
  addEventListener("hashchange", () => location.reload());
  await logIn(location.hash.slice(1));
  await getMe();
  if (remembered("shoal.captions") === null) remember("shoal.captions", "en");
  location.replace(destination);
}

function showStep(title: Key, intro: Key, controls: (player: Player) => HTMLElement[]): void {
  say(find("h1"), title);
  say(find("#intro"), intro);
  const video = el("video", { playsinline: true, preload: "auto" });
  video.muted = true;
  const player = new Player(video, "demo", true);
  find("#player").hidden = false;
  new Stage(find("#player"), player);
  countIn(player);
  find("#controls").append(...controls(player));
}

startPage();
switch (part(2)) {
  case "sharing":
    showStep("tour.sharing", "demo.sharing.intro", sharingControls);
    break;
  case "cluster":
    showStep("tour.cluster", "demo.cluster.intro", clusterControls);
    break;
  default:
    enter(part(2) === "studio" ? "/studio/demo" : "/").catch(showProblem);
}
