// Connects the parts of the timeline page to one draft.
import { find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { day } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import { ApplyBar } from "./apply.ts";
import { Days, loadLatest } from "./days.ts";
import { Draft } from "./draft.ts";
import { drawParts, drawProgram } from "./lists.ts";
import { PartEditor } from "./part-editor.ts";
import { ClockPlayer } from "./player.ts";
import { ProposalNotice } from "./proposal.ts";
import { Publisher } from "./publish.ts";
import { Strip } from "./strip.ts";

/** How often a part that is being recorded grows on the page, in ms. */
const recordingInterval = 15_000;

/** @param ref the stream, or any of its replays */
export async function startEditor(ref: string): Promise<Draft> {
  const days = new Days(await loadLatest(ref));
  const draft = new Draft(await days.first());
  days.connect(draft);
  const refresh = async () => {
    const shown = draft.timeline;
    const timeline = await days.reload();
    if (shown === draft.timeline && !draft.isEdited && timeline.edit.state !== "running") draft.replace(timeline);
  };
  const propose = async (shift: number) => {
    const timeline = await days.propose(shift);
    if (!timeline) return;
    draft.replace(timeline);
    draft.select(firstToCheck(draft));
  };
  const player = new ClockPlayer(draft);
  const views = [
    new Strip(draft, player),
    new PartEditor(draft, player),
    new ProposalNotice(draft, propose),
    new ApplyBar(draft, () => days.reload()),
    new Publisher(draft, refresh),
  ];
  const draw = () => {
    const [first] = draft.pieces;
    find("#editor").hidden = !first;
    find("#timeline-none").hidden = Boolean(first);
    find("#date").textContent = first ? day(new Date(first.start)) : "";
    find<HTMLFieldSetElement>("#days").disabled = draft.isApplying;
    drawParts(draft);
    drawProgram(draft);
    for (const view of views) view.draw();
  };
  draft.addEventListener("change", draw);
  document.addEventListener("shoal:language", draw);
  draft.select(linkedPiece(draft) ?? firstToCheck(draft));

  async function listWaiting(): Promise<void> {
    const { WaitingList } = await import("../review/list.ts");
    const waiting = new WaitingList(
      draft.timeline.stream,
      () => find("#next-part").focus(),
      () => void refresh(),
    );
    find("#refusals").after(waiting.root);
    waiting.start();
  }
  if (draft.timeline.talks.length > 0) listWaiting().catch(reportOutage);

  const isRecording = () => draft.timeline.parts.some((part) => part.locked === "recording");
  const followRecording = async () => {
    if (isRecording() && !draft.isEdited && !draft.isApplying) await refresh();
  };
  setTimeout(() => whileSeen(recordingInterval, followRecording), recordingInterval);
  return draft;
}

/** Returns the index of the piece with which the video in the URL starts. */
function linkedPiece(draft: Draft): number | undefined {
  const video = new URLSearchParams(location.search).get("video");
  const part = draft.timeline.parts.find((part) => part.video === video);
  return part && draft.pieces.findIndex((piece) => piece.end > Date.parse(part.start));
}

function firstToCheck(draft: Draft): number {
  return draft.pieces.findIndex((piece) => piece.talk !== "" && !draft.partOf(piece));
}
