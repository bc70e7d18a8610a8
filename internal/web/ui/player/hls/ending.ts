// Makes a finished playlist play to its end although its media has holes, as older recordings have
// where the encoder reconnected.
import type Hls from "hls.js/light";
import { Events } from "hls.js/light";

/** How much shorter than the playlist the buffered media may be at its end, in s. */
const tolerance = 1;

export function ensureEnding(hls: Hls): void {
  let lastLoaded = false;
  // hls.js does not end the media source while its buffer has a hole, even behind the playhead, so
  // the browser keeps waiting for more frames.
  const endIfComplete = () => {
    if (!hls.media || !lastLoaded) return;
    const { buffered, currentTime, duration } = hls.media;
    const last = buffered.length - 1;
    if (last >= 0 && currentTime >= buffered.start(last) && duration - buffered.end(last) < tolerance) {
      hls.trigger(Events.BUFFER_EOS, { type: null });
    }
  };
  hls.on(Events.FRAG_BUFFERED, (_, { frag, part }) => {
    lastLoaded ||= frag.endList === true && !part;
    if (frag.endList && hls.media?.seeking) endIfComplete();
  });
  for (const event of ["waiting", "seeking"]) {
    hls.on(Events.MEDIA_ATTACHED, (_, { media }) => media.addEventListener(event, endIfComplete));
    hls.on(Events.MEDIA_DETACHING, () => hls.media?.removeEventListener(event, endIfComplete));
  }
  // Once the source has ended, hls.js reports a hole in the last second instead of skipping it.
  hls.on(Events.MEDIA_ENDED, (_, { stalled }) => {
    if (stalled && hls.media) hls.media.currentTime = hls.media.duration;
  });
}
