// Uploads a frame of the preview as the stream's thumbnail, for nodes that cannot capture one.
import { ignoreFailure } from "../api/call.ts";
import { isPoster, type Live, privacy } from "../api/lives.ts";
import { putPoster } from "../api/videos.ts";
import { el } from "../dom.ts";
import type { Player } from "../player/player.ts";

/** Seconds between attempts, and before the first, because streams often start with a test card. */
const interval = 5;
/** How many blank frames are tried for each broadcast. */
const maxTries = 6;
const maxWidth = 1280; // px

export class Thumbnailer {
  private live: Live | undefined;
  private session = "";
  private triesLeft = 0;

  constructor(private readonly player: Player) {
    setInterval(() => void this.capture(), interval * 1000);
  }

  /** Each broadcast gets at most one thumbnail. */
  show(live: Live, session: string): void {
    this.live = live;
    if (session !== this.session) this.triesLeft = session ? maxTries : 0;
    this.session = session;
  }

  private async capture(): Promise<void> {
    const { live } = this;
    const { video } = this.player;
    const { played } = video;
    if (this.triesLeft === 0 || !live || isPoster(live.poster)) return;
    if (video.paused || video.videoWidth === 0 || played.length === 0) return;
    if (this.player.live?.uuid !== live.uuid) return; // a rehearsal or a break
    if (live.privacy !== privacy.public) return; // a thumbnail would outlive the restriction
    if (played.end(played.length - 1) - played.start(0) < interval - 1) return;
    this.triesLeft--;
    const scale = Math.min(1, maxWidth / video.videoWidth);
    const frame = draw(video, Math.round(video.videoWidth * scale), Math.round(video.videoHeight * scale));
    if (isBlank(frame)) return;
    this.triesLeft = 0;
    const jpeg = await new Promise<Blob | null>((done) => frame.toBlob(done, "image/jpeg", 0.85));
    if (jpeg) await putPoster(live.uuid, jpeg, true).catch(ignoreFailure); // the generated card stays
  }
}

function draw(source: CanvasImageSource, width: number, height: number): HTMLCanvasElement {
  const canvas = el("canvas", { width: String(width), height: String(height) });
  canvas.getContext("2d")?.drawImage(source, 0, 0, width, height);
  return canvas;
}

/** Reports whether a frame is black or nearly one color. */
function isBlank(frame: HTMLCanvasElement): boolean {
  const data = draw(frame, 32, 18).getContext("2d")?.getImageData(0, 0, 32, 18).data ?? [];
  let [darkest, brightest] = [255, 0];
  for (let i = 0; i < data.length; i += 4) {
    const luma = (2 * (data[i] ?? 0) + 5 * (data[i + 1] ?? 0) + (data[i + 2] ?? 0)) / 8;
    darkest = Math.min(darkest, luma);
    brightest = Math.max(brightest, luma);
  }
  return brightest - darkest < 24;
}
