// The question before a video that may contain a refused talk gets an audience. The server decides when it is due.
import { Failure } from "../api/call.ts";
import { changeVideo, type VideoChange } from "../api/videos.ts";
import { confirmed } from "../confirm.ts";
import "../words/review.ts";

/** Is like changeVideo. If the user declines, it throws the server's refusal, and nothing has changed. */
export async function changeOrAsk(video: { uuid: string; name: string }, change: VideoChange): Promise<void> {
  try {
    await changeVideo(video.uuid, change);
  } catch (error) {
    if (!(error instanceof Failure) || error.code !== "refused_talk") throw error;
    const args = { name: video.name };
    const agreed = await confirmed({ title: "review.ask.title", text: "review.ask.text", args, yes: "review.ask.yes" });
    if (!agreed) throw error;
    await changeVideo(video.uuid, { ...change, reviewed: true });
  }
}
