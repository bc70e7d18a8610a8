// The page on which a radio presenter goes on the air (/present#PASSWORD).
import type { Reply } from "../api/types.ts";
import { find } from "../dom.ts";
import { figures } from "../duration.ts";
import { type Key, number, remember, remembered, t } from "../i18n.ts";
import { MicrophonePage } from "../languages/microphone.ts";
import { SoundChoice } from "../studio/browser-sound.ts";
import "../words/presenter.ts";
import { startPage } from "./common.ts";

type Status = Reply<"getPresenterStatus">;

const soundKey = "shoal.presenter.sound";

const sendingTexts: Record<Status["state"], Key> = {
  live: "presenter.status.live",
  rehearsal: "interpreter.status.waiting",
  // A presenter who was dropped for silence is connected, but waits for sound.
  free: "presenter.status.waiting",
  taken: "presenter.status.waiting",
  off: "presenter.status.waiting",
};

/** The last minutes of a show, in seconds. */
const endingTime = 120;

function describeSource({ source, sourceName, name }: Status): string {
  if (source === "presenter") return sourceName === name ? t("presenter.hear.you") : sourceName;
  if (source === "schedule") return t("presenter.hear.schedule", { name: sourceName });
  return t(`presenter.hear.${source}`);
}

/** Shows the show, its remaining time and what listeners hear. */
function drawDesk(status: Status): void {
  const { show, secondsLeft, nextShow, secondsToNext, source, title } = status;
  find("#desk").hidden = !source; // the server has not been upgraded yet
  if (!source) return;
  find("#show").textContent = show || t("presenter.show.none");
  find("#next-show").textContent = nextShow && t("presenter.next", { name: nextShow, time: figures(secondsToNext) });
  find("#time").hidden = !show;
  find("#time-left").textContent = figures(secondsLeft);
  find("#time-left").classList.toggle("ending", secondsLeft <= endingTime);
  find("#heard").textContent = describeSource(status);
  find("#heard-title").textContent = title;
}

startPage();
const choice: SoundChoice = new SoundChoice((sound) => {
  remember(soundKey, sound);
  page.applySound();
});
const page = new MicrophonePage<Status>({
  statusPath: "/api/v1/shoal/presenter",
  onAir: "presenter.status.live",
  closingDropsOut: true,
  problems: {
    "browser.error.ended": "interpreter.replaced",
    "browser.error.key": "interpreter.invalid",
    "browser.error.busy": "presenter.refused",
    "browser.error.refused": "presenter.refused",
  },
  sound: () => (choice.value === "speech" ? { speech: true, channels: 1 } : { speech: false, channels: 2 }),
  publishing: (getStatus) => ({
    // The music replaces a stalled presenter. One whom the station has taken off the air is refused.
    mayReturn: async () => (await getStatus()).state === "free",
  }),
  describe: ({ streamName, name, state, listeners }) => ({
    heading: streamName,
    details: [name, t("presenter.listeners", { n: number(listeners) })].join(" · "),
    idle: state === "taken" || state === "live" ? "presenter.status.taken" : "presenter.status.idle",
    sending: sendingTexts[state],
    start: "presenter.start",
    stop: "presenter.stop",
  }),
  draw: drawDesk,
  afterStop: (status) => (status.state === "live" ? { ...status, state: "free" } : status),
});
find("#sound").replaceWith(choice.element);
choice.value = remembered(soundKey) === "music" ? "music" : "speech";
page.run();
