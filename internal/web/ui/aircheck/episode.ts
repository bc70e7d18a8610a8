// Follows an episode while it is copied from the archive.
import { failed, path } from "../api/call.ts";
import { getVideo } from "../api/videos.ts";
import { el } from "../dom.ts";
import { say } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import { text } from "../studio/text.ts";

const pollInterval = 1500;
/** PeerTube's states of a video. */
const [published, processing] = [1, 2];

export function episodeLine(uuid: string, title: string): HTMLElement {
  const status = text("span", "aircheck.episode.copying", {}, { title });
  const line = el("p", { class: "outcome" }, status);
  whileSeen(pollInterval, async () => {
    const state = await getVideo(uuid).then(
      (video) => video.state?.id,
      (error: unknown) => {
        if (!failed(error, 404)) throw error;
      },
    );
    if (state === processing) return true;
    const isReady = state === published;
    say(status, isReady ? "aircheck.episode.ready" : "aircheck.episode.failed", { title });
    line.classList.add(isReady ? "good" : "bad");
    if (state !== undefined) line.append(" ", text("a", "aircheck.episode.open", { href: path`/my/videos/${uuid}` }));
    return false;
  });
  return line;
}
