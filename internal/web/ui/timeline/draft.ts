// The timeline that the page shows: the stored parts, with the proposal and the owner's changes.
import type { Part, PlannedTalk, Timeline } from "../api/timeline.ts";
import { contains, overlaps, type Period, periodOf, recordedIn } from "./periods.ts";
import { changesOf, isSame, overlay, type Piece } from "./pieces.ts";

const pieceOf = (part: { start: string; end: string; talk?: string }): Piece => ({
  ...periodOf(part),
  talk: part.talk ?? "",
});

/** It dispatches "change" after each change, and "select" when the player should show the selected piece's start. */
export class Draft extends EventTarget {
  pieces: Piece[] = [];
  index = 0;
  private stored: Piece[] = [];
  private history: { pieces: Piece[]; index: number; action: string }[] = [];
  private isProposalWanted = true;

  constructor(public timeline: Timeline) {
    super();
    this.restart();
  }

  get selected(): Piece | undefined {
    return this.pieces[this.index];
  }

  get changes(): Piece[] {
    return changesOf(this.pieces, this.stored);
  }

  get canUndo(): boolean {
    return this.history.length > 0;
  }

  /** An untouched proposal does not count, because it comes back with the page. */
  get isEdited(): boolean {
    return this.canUndo && this.changes.length > 0;
  }

  get showsProposal(): boolean {
    return this.isProposalWanted && Boolean(this.timeline.proposal);
  }

  get isApplying(): boolean {
    return this.timeline.edit.state === "running";
  }

  /** Returns the stored parts that a period takes media from. */
  partsIn(period: Period): Part[] {
    return this.timeline.parts.filter((part) => overlaps(periodOf(part), period));
  }

  /** Returns what the stored parts in a period were before earlier edits. */
  formerIn(period: Period): Piece[] {
    return this.partsIn(period).flatMap((part) => (part.former ?? []).map(pieceOf));
  }

  /** Returns the stored part that a piece equals. */
  partOf(piece: Piece): Part | undefined {
    return this.timeline.parts[this.stored.findIndex((part) => isSame(part, piece))];
  }

  talkOf(id: string): PlannedTalk | undefined {
    return this.timeline.talks.find((talk) => talk.id === id);
  }

  isEditable(piece: Piece | undefined): piece is Piece {
    return piece !== undefined && !this.isApplying && this.partsIn(piece).every((part) => !part.locked);
  }

  /** Shows the piece with an index. */
  select(index: number): void {
    this.index = Math.max(0, Math.min(index, this.pieces.length - 1));
    this.notify("change", "select");
  }

  /** Selects the piece that has a time, and leaves the player where it is. */
  follow(time: number): void {
    const index = this.pieces.findIndex((piece) => contains(piece, time));
    if (index < 0 || index === this.index) return;
    this.index = index;
    this.notify("change");
  }

  /** @param action names a change whose repetitions are undone together, such as the steps of one cut */
  edit(pieces: Piece[], index: number, action = ""): void {
    const isRepeated = action !== "" && action === this.history.at(-1)?.action;
    if (!isRepeated) this.history.push({ pieces: this.pieces, index: this.index, action });
    this.pieces = pieces;
    this.index = index;
    this.notify("change");
  }

  undo(): void {
    const last = this.history.pop();
    if (!last) return;
    this.pieces = last.pieces;
    this.select(last.index);
  }

  /** Drops the owner's changes. */
  reset(withProposal: boolean): void {
    this.isProposalWanted = withProposal;
    this.replace(this.timeline);
    this.notify("select");
  }

  /** Shows a timeline without the owner's changes. */
  replace(timeline: Timeline): void {
    const time = this.selected?.start ?? 0;
    this.timeline = timeline;
    this.restart();
    // An applied cut may have moved a little, to a keyframe.
    const distances = this.pieces.map((piece) => Math.abs(piece.start - time));
    this.index = Math.max(0, distances.indexOf(Math.min(...distances)));
    this.notify("change");
  }

  /**
   * Shows a newer timeline with the same changes, as when the room has finished another talk. Returns
   * false, and drops the changes, if the parts that they concern have changed.
   */
  rebase(timeline: Timeline): boolean {
    const { changes, index } = this;
    const sources = ({ parts }: Timeline) =>
      JSON.stringify(
        parts
          .filter((part) => changes.some((change) => overlaps(change, periodOf(part))))
          .map(({ video, start, end, talk, trim }) => [video, start, end, talk, trim]),
      );
    if (sources(timeline) !== sources(this.timeline)) {
      this.replace(timeline);
      return false;
    }
    const stored = timeline.parts.map(pieceOf);
    const move = (pieces: Piece[]) => this.withMedia(overlay(stored, changesOf(pieces, this.stored)));
    this.timeline = timeline;
    this.history = this.history.map((entry) => ({ ...entry, pieces: move(entry.pieces) }));
    this.pieces = move(this.pieces);
    this.stored = stored;
    this.index = Math.max(0, Math.min(index, this.pieces.length - 1));
    this.notify("change");
    return true;
  }

  showProgress(edit: Timeline["edit"]): void {
    this.timeline = { ...this.timeline, edit };
    this.notify("change");
  }

  private restart(): void {
    this.stored = this.timeline.parts.map(pieceOf);
    // While an edit runs, the proposal is not necessarily what is being applied.
    const proposed = this.showsProposal && !this.isApplying ? (this.timeline.proposal?.parts ?? []) : [];
    this.pieces = this.withMedia(overlay(this.stored, proposed.map(pieceOf)));
    this.history = [];
  }

  /** Leaves out pieces that lie in a gap. A locked part stays, because its media may be unknown here. */
  private withMedia(pieces: Piece[]): Piece[] {
    return pieces.filter((piece) => {
      const parts = this.partsIn(piece);
      return parts.some((part) => part.locked) || recordedIn(parts, piece) > 0;
    });
  }

  private notify(...types: string[]): void {
    for (const type of types) this.dispatchEvent(new Event(type));
  }
}
