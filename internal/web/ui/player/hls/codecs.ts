// Adapts hls.js to the codecs that not every browser has.
import type Hls from "hls.js/light";
import { ErrorDetails, Events, type TrackSet } from "hls.js/light";
import { addSourceBuffer } from "../media/mp3.ts";

/** Plays MP3 in fragmented MP4, which hls.js parses as a bare "mp4a" and then takes for AAC. */
export function supportMp3(hls: Hls): void {
  // A listener would run too late: hls.js has created its buffers by then.
  const trigger = hls.trigger.bind(hls);
  hls.trigger = (event, data) => {
    if (event === Events.BUFFER_CODECS) {
      const { audio, audiovideo } = data as TrackSet;
      if (audio?.codec === "mp4a") audio.codec = audio.levelCodec = "mp3";
      if (audiovideo?.codec) audiovideo.codec = audiovideo.codec.replace(/^mp4a,/, "mp3,");
    }
    return trigger(event, data);
  };
  hls.on(Events.MEDIA_ATTACHED, (_, { mediaSource }) => {
    if (mediaSource) mediaSource.addSourceBuffer = (type) => addSourceBuffer(mediaSource, type);
  });
}

/** Calls back if the browser cannot decode the stream, or only its audio. */
export function onUnsupportedCodec(hls: Hls, unsupported: () => void): void {
  const report = () => queueMicrotask(unsupported); // hls.js must not be destroyed within its event
  const hasVideo = (levels: { videoCodec?: string | undefined }[]) => levels.some((level) => level.videoCodec);
  // By now hls.js has left out the variants that it cannot play.
  hls.on(Events.MANIFEST_LOADED, (_, { levels }) => hasVideo(levels) && !hasVideo(hls.levels) && report());
  hls.on(Events.ERROR, (_, e) => {
    if (e.details === ErrorDetails.MANIFEST_INCOMPATIBLE_CODECS_ERROR) report();
    if (e.details === ErrorDetails.BUFFER_ADD_CODEC_ERROR && e.error.name === "NotSupportedError") report();
  });
}
