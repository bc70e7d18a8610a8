// Offers Move cut on the edit page of a talk's replay, because trimming cannot bring back a missed start.
import { getReport } from "../api/afterwards.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { text } from "../studio/text.ts";
import "../words/afterwards.ts";

export async function offerCut(place: HTMLElement, uuid: string, moved: () => void): Promise<void> {
  const { talks } = await getReport();
  const replay = talks.flatMap((talk) => talk.replays).find((other) => other.uuid === uuid);
  if (!replay?.hasCut) return;
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  const button = text("button", "after.cut", { id: "move-cut", type: "button", class: "button" });
  button.addEventListener("click", () => {
    showFailure(failure, undefined);
    import("../talks/cut.ts").then((cut) => cut.editCut(replay, moved)).catch((error) => showFailure(failure, error));
  });
  place.append(text("p", "after.cut.hint", { class: "hint" }), el("div", { class: "form-actions" }, button), failure);
}
