// Bridge keeps LL-HLS playing where a venue has withheld video. The playlist lists that media as a gap, at which
// hls.js would stop. Bridge hides the gap, and then either changes the level or substitutes audio with a still image.
import type { Fragment, FragmentLoaderContext, Loader, LoaderCallbacks, LoaderConfiguration } from "hls.js";
import type Hls from "hls.js/light";
import { Events, type HlsConfig, type LevelDetails } from "hls.js/light";
import { findKeyframe, substitute } from "./substitute.ts";

/** Audio is not cut exactly where its part is, so a substitute overlaps the real media by this much. In s. */
const overlap = 0.2;
const keptSegments = 60;
/** In ms. */
const pollInterval = 50;
const retryInterval = 500;
/** A lower quality's segment can be complete seconds before its audio is. */
const maxAttempts = 10;

export interface BridgeHost {
  /** Reports a level's video as withheld. Returns whether another level is loaded instead. */
  leave(level: number): boolean;
  /** Reports that withheld media has followed real media. */
  began(): void;
  fetch(url: string): Promise<Response>;
}

/** A segment whose parts are withheld from the first to the last index. */
interface Gap {
  first: number;
  last: number;
}

type FragmentLoader = new (config: HlsConfig) => Loader<FragmentLoaderContext>;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns the URL of the segment that a part belongs to. */
const segmentUrl = (url: string) => url.replace(/(-\d+)\.\d+\.mp4/, "$1.mp4");

export class Bridge {
  /** By segment URL. */
  private readonly gaps = new Map<string, Gap>();
  private keyframe: { data: Uint8Array; frag: Fragment } | undefined;
  private audio: { url: string; data: Uint8Array } | undefined;
  private active = false;

  constructor(
    private readonly hls: Hls,
    private readonly host: BridgeHost,
  ) {
    hls.config.fLoader = this.wrap((hls.config.fLoader ?? hls.config.loader) as FragmentLoader);
    hls.on(Events.LEVEL_UPDATED, (_, { details }) => this.hideGaps(details));
    hls.on(Events.FRAG_LOADED, (_, { frag, payload }) => {
      const data = frag.initSegment && findKeyframe(new Uint8Array(payload));
      if (data) this.keyframe = { data, frag };
    });
  }

  private hideGaps({ partList, fragments }: LevelDetails): void {
    for (const part of partList ?? []) {
      const url = segmentUrl(part.url);
      const first = this.gaps.get(url)?.first ?? (part.gap ? part.index : undefined);
      if (first !== undefined) this.gaps.set(url, { first, last: part.index });
      part.gap = false;
    }
    for (const frag of fragments) if (frag.gap && this.gaps.has(frag.url)) frag.gap = false;
    for (const url of [...this.gaps.keys()].slice(0, -keptSegments)) this.gaps.delete(url);
  }

  private isWithheld({ url, part }: FragmentLoaderContext): boolean {
    const gap = this.gaps.get(segmentUrl(url));
    const withheld = !!gap && (!part || part.index >= gap.first);
    if (withheld && !this.active) this.host.began();
    this.active = withheld;
    return withheld;
  }

  /** Returns the media to play, "moved" if another level has it, or undefined if there is none. */
  private async replace({ url, frag, part }: FragmentLoaderContext, isPending: () => boolean) {
    const { hls, keyframe } = this;
    if (!isPending() || this.host.leave(frag.level)) return "moved";
    if (keyframe && keyframe.frag.level !== frag.level) {
      hls.loadLevel = keyframe.frag.level; // only that level can decode it
      return "moved";
    }
    const init = keyframe?.frag.initSegment;
    if (!keyframe || !init?.data || init.url !== frag.initSegment?.url) return undefined;
    const isOpen = () => (hls.levels[frag.level]?.details?.endSN ?? Infinity) < Number(frag.sn);
    while (isPending() && isOpen()) await sleep(pollInterval);
    const audio = await this.loadAudio(segmentUrl(url).replace(/\/\w+(-[^/]+\.mp4)/, "/audio$1"), isPending);
    const gap = this.gaps.get(segmentUrl(url));
    if (!audio || !gap) return undefined;
    const offset = part?.fragOffset ?? 0;
    return substitute(init.data, keyframe.data, audio, {
      start: part?.index === gap.first ? Math.max(0, offset - overlap) : offset,
      end: offset + (part ?? frag).duration,
      last: !part || part.index === gap.last,
    });
  }

  private async loadAudio(url: string, isPending: () => boolean): Promise<Uint8Array | undefined> {
    for (let attempt = 0; this.audio?.url !== url; attempt++) {
      if (attempt === maxAttempts || !isPending()) return undefined;
      const response = await this.host.fetch(url);
      if (response.ok) this.audio = { url, data: new Uint8Array(await response.arrayBuffer()) };
      else await sleep(retryInterval);
    }
    return this.audio.data;
  }

  private wrap(Inner: FragmentLoader): FragmentLoader {
    const bridge = this;
    return class extends Inner {
      /** Set while a replacement is pending. */
      private reportAbort: (() => void) | undefined;

      override load(
        context: FragmentLoaderContext,
        policy: LoaderConfiguration,
        callbacks: LoaderCallbacks<FragmentLoaderContext>,
        ...rest: [] // failoverLoader passes a count to itself
      ): void {
        const loadOriginal = () => super.load(context, policy, callbacks, ...rest);
        if (!bridge.isWithheld(context)) {
          loadOriginal();
          return;
        }
        this.reportAbort = () => callbacks.onAbort?.(Object.assign(this.stats, { aborted: true }), context, null);
        void Promise.resolve()
          .then(() => bridge.replace(context, () => !!this.reportAbort))
          .catch(() => undefined)
          .then((data) => {
            if (!this.reportAbort) return;
            if (data === "moved") return this.abort();
            this.reportAbort = undefined;
            if (!data) return loadOriginal(); // its failure starts the usual recovery
            const [now, size] = [performance.now(), data.byteLength];
            Object.assign(this.stats, { loaded: size, total: size, loading: { start: now, first: now, end: now } });
            callbacks.onSuccess({ url: context.url, data, code: 200 }, this.stats, context, null);
          });
      }

      override abort(): void {
        const { reportAbort } = this;
        this.reportAbort = undefined;
        if (reportAbort) reportAbort();
        else super.abort();
      }

      override destroy(): void {
        this.reportAbort = undefined;
        super.destroy();
      }
    };
  }
}
