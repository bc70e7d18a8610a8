// Changes to videos that may contain a refused talk. The server decides when a question is due.
import { Failure } from "../api/call.ts";
import { changeVideo, type VideoChange } from "../api/videos.ts";

/** Is like changeVideo. If the user declines, it throws the server's refusal, and nothing has changed. */
export async function changeOrAsk(video: { uuid: string; name: string }, change: VideoChange): Promise<void> {
  try {
    await changeVideo(video.uuid, change);
  } catch (error) {
    if (!(error instanceof Failure) || error.code !== "refused_talk") throw error;
    const { confirmPublishing } = await import("./question.ts");
    if (!(await confirmPublishing(video.name))) throw error;
    await changeVideo(video.uuid, { ...change, reviewed: true });
  }
}
