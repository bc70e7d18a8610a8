// Loads a stream's state for the studio, and follows it to its replay.
import { failed, ignoreFailure } from "../api/call.ts";
import { getLive, type Live } from "../api/lives.ts";
import { getStudio, type Studio } from "../api/studio.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { showCutOff } from "../pages/common.ts";
import { isOpen } from "./status.ts";

export interface Change {
  /** The last known state. */
  studio: Studio;
  /** False while the server does not answer. */
  reachable: boolean;
}

/** How many polls look for the replay of a permanent stream's last broadcast. */
const replayPolls = 20;

/**
 * Returns a function that polls once, and resolves to false when there is nothing more to poll.
 * @param replayed is called instead of changed if the stream was already a replay at the first poll
 */
export function pollStudio(
  ref: string,
  changed: (change: Change) => void,
  replayed: (replay: Live) => void,
): () => Promise<boolean> {
  let studio: Studio | undefined;
  let finished = false;
  let replayTries = 1;
  let sent = 0;
  let shown = 0;

  async function addReplay(next: Studio): Promise<void> {
    if (isOpen(next)) replayTries = replayPolls;
    else if (studio?.live.nextRef) next.live.nextRef = studio.live.nextRef;
    else if (next.permanent && next.saveReplay && replayTries-- > 0) {
      const found = await getLive(ref).catch(ignoreFailure);
      if (found?.nextRef) next.live.nextRef = found.nextRef;
    }
  }

  /** A one-time stream that has ended is a video, which the studio's route does not know. */
  function finish(live: Live): void {
    finished = true;
    if (studio) changed({ studio: { ...studio, live, state: "replay", findings: [] }, reachable: true });
    else if (live.uploaded) location.replace(`/my/videos/${encodeURIComponent(live.uuid)}`);
    else replayed(live);
  }

  async function fail(error: unknown): Promise<boolean> {
    const live = failed(error, 404) ? await getLive(ref).catch((e) => (failed(e, 404) ? null : undefined)) : undefined;
    if (finished) return false;
    if (live?.state === "replay") {
      finish(live);
      return false;
    }
    if (studio && ![401, 403, 404].some((status) => failed(error, status))) changed({ studio, reachable: false });
    else {
      if (failed(error, 403)) document.dispatchEvent(new Event("shoal:forbidden"));
      find("#content").hidden = true;
      showFailure(find("#failure"), error, () => void poll());
    }
    return live === undefined;
  }

  async function poll(): Promise<boolean> {
    if (finished) return false;
    const request = ++sent;
    let next: Studio;
    try {
      next = await getStudio(ref);
    } catch (error) {
      return fail(error);
    }
    await addReplay(next);
    if (finished || request < shown) return !finished; // a later reply has overtaken this one
    shown = request;
    studio = next;
    if (next.noQuorum) showCutOff();
    showFailure(find("#failure"), undefined);
    find("#content").hidden = false;
    changed({ studio, reachable: true });
    return true;
  }
  return poll;
}
