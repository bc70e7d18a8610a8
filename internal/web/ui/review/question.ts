// The question before a video that may contain a refused talk gets an audience.
import { confirmed } from "../confirm.ts";
import "../words/review.ts";

export function confirmPublishing(name: string): Promise<boolean> {
  return confirmed({ title: "review.ask.title", text: "review.ask.text", args: { name }, yes: "review.ask.yes" });
}
