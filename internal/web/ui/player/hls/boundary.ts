// A MediaSource cannot gain or lose a track, so a replay needs a new one where that happens. hls.js
// gets there up to a minute before the viewer does.
import type Hls from "hls.js/light";
import { Events, type TrackSet } from "hls.js/light";

/** How close to the change playback counts as having reached it, in s. */
const near = 0.2;
/** The same for playback that has stalled, because the tracks need not end together. */
const nearStalled = 1;

/** Stops loading at tracks that differ, and reports where to continue once the viewer is there. */
export function playUntilChange(
  hls: Hls,
  video: HTMLVideoElement,
  differs: (set: TrackSet) => boolean,
  continueAt: (time: number) => void,
): void {
  let loading = 0;
  let boundary: number | undefined;
  let closed = false;
  const check = () => {
    if (boundary === undefined || closed) return;
    const stalled = video.readyState < HTMLMediaElement.HAVE_FUTURE_DATA;
    if (boundary - video.currentTime < (stalled ? nearStalled : near))
      continueAt(Math.max(video.currentTime, boundary));
    else if (video.seeking && video.played.length > 0 && !isBuffered(video)) continueAt(video.currentTime);
  };
  const events = ["timeupdate", "waiting", "seeking"];
  for (const event of events) video.addEventListener(event, check);
  hls.on(Events.DESTROYING, () => {
    closed = true;
    for (const event of events) video.removeEventListener(event, check);
  });
  hls.on(Events.FRAG_LOADING, (_, { frag }) => {
    if (frag.sn !== "initSegment") loading = frag.start;
  });
  // A listener would run too late: hls.js has appended the new tracks by then.
  const trigger = hls.trigger.bind(hls);
  hls.trigger = (event, data) => {
    if (event === Events.BUFFER_CODECS && differs(data as TrackSet)) boundary ??= loading;
    if (boundary === undefined || (event !== Events.BUFFER_CODECS && event !== Events.BUFFER_APPENDING))
      return trigger(event, data);
    queueMicrotask(() => {
      if (!closed) hls.stopLoad();
      check();
    });
    return false;
  };
}

function isBuffered({ buffered, currentTime }: HTMLVideoElement): boolean {
  return Array.from({ length: buffered.length }, (_, i) => i).some(
    (i) => buffered.start(i) <= currentTime && currentTime < buffered.end(i),
  );
}
