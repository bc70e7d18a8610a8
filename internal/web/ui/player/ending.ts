// Makes a finished playlist play to its end although its media has holes, as older recordings have
// where the encoder reconnected.
import type Hls from "hls.js/light";
import { ErrorDetails, Events } from "hls.js/light";

/** A stall this close to the end, with nothing left to load, is the end. In s. */
const nearEnd = 2;

export function ensureEnding(hls: Hls): void {
  let lastLoaded = false;
  hls.on(Events.FRAG_BUFFERED, (_, { frag }) => {
    lastLoaded ||= frag.endList === true;
  });
  // hls.js does not end the media source while its buffer has a hole, even behind the playhead, so
  // the browser keeps waiting for more frames.
  hls.on(Events.ERROR, (_, { details, bufferInfo }) => {
    const { media } = hls;
    if (details !== ErrorDetails.BUFFER_STALLED_ERROR || !media || !lastLoaded || bufferInfo?.nextStart) return;
    if (media.duration - media.currentTime < nearEnd) hls.trigger(Events.BUFFER_EOS, {});
  });
  // Once the source has ended, hls.js reports a hole in the last second instead of skipping it.
  hls.on(Events.MEDIA_ENDED, (_, { stalled }) => {
    if (stalled && hls.media) hls.media.currentTime = hls.media.duration;
  });
}
