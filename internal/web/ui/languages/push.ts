// Plays an audio channel over a WebSocket, at any distance from the live edge.
import { PushSource } from "../moq/source.ts";
import { CatchUp } from "../player/pacing/catchup.ts";
import { connectionFault } from "../player/recovery/health.ts";
import type { SourceListener } from "../player/transports/source.ts";
import { appleWebKit } from "../player/transports/transports.ts";
import { Activity, type Connect, silenceTimeout } from "./connection.ts";

/** The least distance to the live edge, in s. */
const holdBack = 0.4;
/** Audio that is further ahead of the video than this is held back instead of slowed down. In s. */
const maxLead = 0.4;

const ignore = () => undefined;

export const connectPush: Connect = (url, { audio, delay, idle, closed }) => {
  const options = {
    endpoint: { url: url.href },
    idle,
    timeout: 5000,
    holdBack,
    margin: () => Math.max(0, delay() - holdBack),
    preroll: 0,
    audioOnly: true,
    wish: () => ({ height: 0, weak: false }),
  };
  const listener: SourceListener = {
    trouble: closed,
    changed: closed,
    failed: closed,
    health: (health) => connectionFault(health) && closed(),
    unsupported: closed,
    flowing: ignore,
    late: ignore,
    froze: ignore,
    qualities: ignore,
    outdated: ignore,
    loaded: ignore,
  };
  // With audioOnly, the source uses only what both kinds of element have.
  const source = new PushSource(audio as HTMLVideoElement, options, listener);
  const [catchUp, arrivals, playback] = [new CatchUp({ fixedRate: appleWebKit }), new Activity(), new Activity()];
  let early = false;

  function steer(start: number, end: number): void {
    const position = source.position();
    if (!position || audio.seeking || audio.paused) return;
    const target = Math.max(position.holdBack, delay());
    const lead = target - position.delay;
    early = lead > maxLead;
    if (early) {
      audio.currentTime = Math.max(start, audio.currentTime - lead);
      return;
    }
    const sample = { now: performance.now() / 1000, delay: position.delay, buffer: end - audio.currentTime };
    const { jump, rate } = catchUp.next({ ...sample, target, tolerance: 0.15 });
    if (jump > 0) audio.currentTime += jump;
    if (audio.playbackRate !== rate) audio.playbackRate = rate;
  }

  return {
    get early() {
      return early;
    },
    check() {
      const { buffered } = audio;
      const last = buffered.length - 1;
      if (last < 0) return false;
      arrivals.update(buffered.end(last));
      if (!audio.seeking) playback.update(audio.currentTime); // a seek moves the playhead without sound
      // While nothing arrives, the distance to the edge shrinks although the audio is not early.
      if (arrivals.within(100)) steer(buffered.start(0), buffered.end(last));
      else if (!arrivals.within(silenceTimeout)) early = false;
      return playback.within(silenceTimeout);
    },
    close() {
      source.close();
      audio.playbackRate = 1;
    },
  };
};
