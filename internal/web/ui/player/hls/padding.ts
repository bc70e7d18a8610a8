// A playlist has only parts when a stream starts, and when it continues on a node that has none of its
// earlier media. hls.js rejects such a playlist until a segment is complete.
import type { HlsConfig, LoaderCallbacks, LoaderConfiguration, LoaderContext } from "hls.js";
import type Hls from "hls.js/light";
import { Events } from "hls.js/light";

/** The gap ends this long before the lost segment did, in s. hls.js stops loading parts if its buffer ends in a gap. */
const overlap = 0.25;

/** hls.js loads the parts of an open segment only if an earlier segment has parts too. */
const gapPart = '#EXT-X-PART:DURATION=0.001,URI="gap.mp4",GAP=YES\n';

/** hls.js also stops loading parts if it starts in the gap. */
const startAfterGap = "#EXT-X-START:TIME-OFFSET=0.01\n";

const mediaSequence = /^#EXT-X-MEDIA-SEQUENCE:(\d+)$/m;

/** Padding puts a gap before the parts, so that playback begins or resumes with them. */
export class Padding {
  /** The open segment of the last playlist that had segments. Its duration is in s. */
  private open: { sequence: number; duration: number } | undefined;

  /**
   * Returns the playlist, with a gap if it has only parts. Returns undefined if those parts do not follow the open
   * segment, as after a restart: hls.js cannot reach them from its position until their segment is complete.
   */
  apply(playlist: string): string | undefined {
    const sequence = Number(mediaSequence.exec(playlist)?.[1]);
    const segments = playlist.split("#EXTINF:");
    if (segments.length > 1) {
      const skipped = Number(/^#EXT-X-SKIP:SKIPPED-SEGMENTS=(\d+)/m.exec(playlist)?.[1] ?? 0);
      const parts = (segments.at(-1) ?? "").matchAll(/^#EXT-X-PART:DURATION=([\d.]+)/gm);
      const duration = [...parts].reduce((sum, part) => sum + Number(part[1]), 0);
      this.open = { sequence: sequence + skipped + segments.length - 1, duration };
      return playlist;
    }
    if (!(sequence > 0) || !playlist.includes("#EXT-X-PART:")) return playlist;
    const { open } = this;
    if (open && sequence > open.sequence + 1) return undefined;
    const duration = Math.max(0.002, (open?.duration ?? 0) - overlap);
    const gap = `${open ? "" : startAfterGap}${gapPart}#EXT-X-GAP\n#EXTINF:${duration.toFixed(3)},\ngap.mp4\n`;
    return playlist
      .replace(mediaSequence, `#EXT-X-MEDIA-SEQUENCE:${sequence - 1}`)
      .replace(/^#EXT-X-(DISCONTINUITY$|MAP:)/m, `${gap}$&`);
  }
}

/** Returns a loader that pads playlists. It calls restart when only a new hls.js instance can continue. */
export function paddingLoader(Http: HlsConfig["loader"], restart: () => void): HlsConfig["loader"] {
  const padding = new Padding();
  return class extends Http {
    override load(context: LoaderContext, policy: LoaderConfiguration, callbacks: LoaderCallbacks<LoaderContext>) {
      super.load(context, policy, {
        ...callbacks,
        onSuccess: (response, ...rest) => {
          if (typeof response.data !== "string") return callbacks.onSuccess(response, ...rest);
          const data = padding.apply(response.data);
          return data === undefined ? restart() : callbacks.onSuccess({ ...response, data }, ...rest);
        },
      });
    }
  };
}

/**
 * Delays the start until a new playlist is about as long as its hold-back, and as a reserve in s. With less, playback
 * would stall at once.
 */
export function awaitHoldBack(hls: Hls, reserve = 0): void {
  let waiting = false;
  hls.on(Events.LEVEL_UPDATED, (_, { details: { live, edge, fragmentStart, partHoldBack, partTarget } }) => {
    const short = live && !hls.hasEnoughToStart && edge - fragmentStart < Math.max(partHoldBack, reserve) - partTarget;
    if (short) hls.pauseBuffering();
    else if (waiting) hls.resumeBuffering();
    waiting = short;
  });
}
