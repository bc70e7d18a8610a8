// How it goes with the making of an uploaded video, and another try where nothing came of it. The page has html/making.html.
import { failed, ignoreFailure } from "./api/call.ts";
import { getMaking, makeAgain, type Making } from "./api/uploads.ts";
import { translateCause } from "./cause.ts";
import { find } from "./dom.ts";
import { reportOutage } from "./failure-notice.ts";
import { explain } from "./failure.ts";
import { hush, percent, say, span } from "./i18n.ts";
import { whileSeen } from "./pages/common.ts";
import { lostTrack } from "./upload/tracks.ts";
import "./words/upload.ts";

/** ms between two looks. */
const every = 3000;

/** Shows it until it has ended. @param made is called when there is something to watch */
export function showMaking(uuid: string, made: () => void, onStage?: (failed: boolean) => void): void {
  const again = find<HTMLButtonElement>("#making-again");
  const said = find("#making-said");
  const look = async (): Promise<boolean> => {
    try {
      const now = await getMaking(uuid);
      if (now.stage === "failed") await import("./words/errors.ts"); // has the causes
      show(now);
      onStage?.(now.stage === "failed");
      if (now.stage === "made") made();
      if (now.stage === "made") find("#making-track").hidden = !(await lostTrack(uuid));
      return now.stage !== "made" && now.stage !== "failed";
    } catch (e) {
      reportOutage(e);
      return !failed(e, 404) && !failed(e, 403); // what is out of reach comes back
    }
  };
  document.addEventListener("shoal:language", () => void getMaking(uuid).then(show, ignoreFailure));
  again.onclick = async () => {
    again.disabled = true;
    try {
      await makeAgain(uuid);
      said.focus(); // the button goes
      whileSeen(every, look);
    } catch (e) {
      const { key, args } = explain(e);
      say(said, key, args);
    }
    again.disabled = false;
  };
  whileSeen(every, look);
}

function show({ stage, percent: done, secondsLeft, node, reason, retryUntil }: Making): void {
  find("#making").hidden = false;
  if (stage === "failed") say(find("#making-said"), "making.failed", { reason: translateCause(reason) });
  else say(find("#making-said"), `making.${stage}`, stage === "away" ? { node } : undefined);
  const bar = find<HTMLProgressElement>("#making-bar");
  bar.hidden = stage !== "working" && stage !== "resting";
  if (done > 0) bar.value = done;
  else bar.removeAttribute("value");
  const more = find("#making-more");
  if (retryUntil) say(more, "making.kept", { time: span((Date.parse(retryUntil) - Date.now()) / 1000) });
  else if (bar.hidden || done === 0) hush(more);
  else if (secondsLeft === 0) say(more, "making.done", { percent: percent(done) });
  else say(more, "making.left", { percent: percent(done), time: span(secondsLeft) });
  find("#making-again").hidden = retryUntil === null;
}
