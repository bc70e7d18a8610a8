// The page on which an interpreter speaks (/interpret#KEY).
import { path } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { find, refill } from "../dom.ts";
import { language } from "../i18n.ts";
import { channelName } from "../languages/channels.ts";
import { MicrophonePage } from "../languages/microphone.ts";
import { text } from "../studio/text.ts";
import { startPage } from "./common.ts";

const speechBitRate = 40_000;

startPage();
const speech = find<HTMLInputElement>("#speech");
const page = new MicrophonePage<Reply<"getInterpreterStatus">>({
  statusPath: "/api/v1/shoal/interpreter",
  onAir: "interpreter.status.live",
  problems: { "browser.error.ended": "interpreter.replaced" },
  sound: () => ({ speech: speech.checked, channels: 1 }),
  publishing: (getStatus) => ({
    audioBitRate: speechBitRate,
    // A colleague may have stepped in while this page was cut off.
    isReplaced: async () => (await getStatus()).speaking,
  }),
  describe(status) {
    find<HTMLAnchorElement>("#floor").href = path`/hall/${status.stream}?interpreter`;
    refill(find("#recording"), status.recording, () => [text("span", `interpreter.recording.${status.recording}`)]);
    find("#recording").className = status.recording === "off" ? "hint" : "notice";
    return {
      heading: channelName(status, language()),
      details: status.streamName,
      idle: status.speaking ? "interpreter.status.colleague" : "interpreter.status.idle",
      sending: `interpreter.status.${status.state}`,
      start: status.speaking ? "interpreter.takeOver" : "interpreter.start",
      stop: "interpreter.stop",
    };
  },
  afterStop: (status) => ({ ...status, speaking: false }),
});
speech.addEventListener("change", () => page.applySound());
page.run();
