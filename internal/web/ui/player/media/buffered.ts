// Firefox updates an element's buffered ranges in the background, one MP4 fragment at a time, and a
// segment has hundreds. On a busy machine hls.js takes the lag for a hole and jumps past the seek
// target. With muxed tracks, the only SourceBuffer has the same ranges without the lag.
import type Hls from "hls.js/light";
import { Events } from "hls.js/light";

export function keepBufferedCurrent(hls: Hls, video: HTMLVideoElement): void {
  if (!("mozDecodedFrames" in video)) return;
  const restore = () => Reflect.deleteProperty(video, "buffered");
  hls.on(Events.MEDIA_DETACHING, restore);
  hls.on(Events.BUFFER_CREATED, (_, { tracks: { audiovideo } }) => {
    if (!audiovideo) return;
    Object.defineProperty(video, "buffered", {
      configurable: true,
      get() {
        try {
          return audiovideo.buffer.buffered;
        } catch {
          restore(); // the SourceBuffer was removed
          return video.buffered;
        }
      },
    });
  });
}
