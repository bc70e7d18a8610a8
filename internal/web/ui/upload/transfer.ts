// Sends one file in pieces, over as many connections as it takes.
import { Failure, failed, ignoreFailure } from "../api/call.ts";
import { askUpload, beginUpload, cancelUpload, type Sent, sendPiece, type UploadDetails } from "../api/uploads.ts";
import { changeVideo, deleteVideo } from "../api/videos.ts";
import { reportFailure } from "../failure-notice.ts";
import { forget, remember, remembered } from "../i18n.ts";

const retryDelay = 3000; // ms

/** Reports whether a failure is temporary: there was no reply, a piece was too slow, or the node is busy. */
export function isTemporary(error: unknown): error is Failure {
  if (!(error instanceof Failure)) return false;
  return [0, 408, 409, 425, 429].includes(error.status) || (error.status >= 500 && error.status !== 507);
}

/** Waits until it makes sense to try again, or until stop is aborted. */
export function pause({ retryAfter }: Failure, stop: AbortSignal): Promise<unknown> {
  return new Promise((done) => {
    setTimeout(done, Math.max(retryDelay, retryAfter * 1000));
    stop.addEventListener("abort", done, { once: true });
  });
}

/** Returns a video's name for a file without tags. */
export function nameOf(file: File): string {
  const name = file.name.replace(/\.[^.]+$/, "").replaceAll("_", " ");
  return (name.trim().length >= 3 ? name : file.name).slice(0, 120);
}

export class Transfer {
  private constructor(
    private readonly file: File,
    private readonly key: string,
    private readonly url: string,
    public sent: Sent,
    /** Replace those of the earlier attempt that this one resumes. */
    private readonly newDetails?: UploadDetails,
  ) {}

  /** Starts an upload, or resumes an unfinished one of the same file. */
  static async begin(file: File, details: UploadDetails): Promise<Transfer> {
    const key = `shoal.upload.${file.name}.${file.size}.${file.lastModified}`;
    const earlier = remembered(key);
    const sent = earlier ? await askUpload(earlier, file).catch(ignoreFailure) : undefined;
    if (earlier && sent) return new Transfer(file, key, earlier, sent, details);
    const url = await beginUpload(file, details);
    remember(key, url);
    return new Transfer(file, key, url, { have: 0 });
  }

  /**
   * Returns the video's UUID, or undefined if the upload was cancelled. After an error, the upload can
   * be resumed once the cause is gone.
   */
  async finish(
    stop: AbortSignal,
    progress: (bytes: number) => void,
    connection: (lost: boolean) => void,
  ): Promise<string | undefined> {
    const { file, url } = this;
    for (let lost = false; this.sent.uuid === undefined;) {
      try {
        this.sent = await (lost ? askUpload(url, file, stop) : sendPiece(url, file, this.sent.have, stop, progress));
        if (lost) connection(false);
        lost = false;
      } catch (error) {
        if (stop.aborted) {
          await this.cancel().catch(reportFailure);
          return undefined;
        }
        if (!isTemporary(error)) throw error;
        lost = true;
        connection(true);
        await pause(error, stop);
      }
    }
    progress(file.size);
    forget(this.key);
    if (this.newDetails) {
      const { name, ...unnamed } = this.newDetails;
      await changeVideo(this.sent.uuid, unnamed.nameFromTags ? unnamed : this.newDetails).catch(reportFailure);
    }
    return this.sent.uuid;
  }

  /** If the whole file has arrived, it is a video by now, which is deleted too. */
  private async cancel(): Promise<void> {
    forget(this.key);
    try {
      await cancelUpload(this.url);
    } catch (error) {
      if (!failed(error, 404)) throw error;
      const { uuid } = await askUpload(this.url, this.file);
      if (uuid) await deleteVideo(uuid);
    }
  }
}
