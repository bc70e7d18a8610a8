// Sends an import to the server, which merges it, and shows the server's questions about refusals.
import { type MergedProgram, type MergeRequest, mergeProgram } from "../api/talks.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { Mistake } from "../form.ts";
import { language } from "../i18n.ts";
import { row } from "../studio/panel.ts";
import { text } from "../studio/text.ts";
import "../words/archive.ts";
import { ImportConsent } from "./import-consent.ts";
import { nameTalk } from "./name.ts";

export type FileRoom = MergeRequest["rooms"][number];
type Question = MergedProgram["questions"][number];

/** What is being imported at the moment. */
export interface ImportSource {
  /** Returns the channel's handle. */
  channel(): string;
  rooms(): FileRoom[];
  /** Shows the merged program of each of the rooms, or the file's own talks if the server did not reply. */
  showPreview(merged: MergedProgram["rooms"] | undefined): void;
}

/** The value of the option that names no talk. An ID has no line break. */
const none = "\n";

/** An answer is valid only for the options that the organizer has seen. */
const questionKey = ({ refusal, options }: Question) => [refusal.key, ...options.map(({ talk }) => talk)].join();

export class EventImport {
  readonly questions = el("div", { id: "import-refusals", class: "notice form", role: "status", hidden: true });
  readonly consent = new ImportConsent();
  private readonly name = el("input", { name: "eventName", maxlength: "200", dir: "auto" });
  readonly nameRow = row("archive.eventName", this.name, "archive.eventName.hint");
  private nameInFile = "";
  private isNameEdited = false;
  /** By questionKey. */
  private readonly answers = new Map<string, { refusal: string; talk: string }>();
  private previews: Promise<unknown> = Promise.resolve();
  private latestPreview = 0;

  constructor(private readonly source: ImportSource) {
    this.name.addEventListener("input", () => {
      this.isNameEdited = true;
    });
  }

  /** Takes the name that the file gives its event. The next preview shows it. */
  suggestName(name: string): void {
    this.nameInFile = name;
  }

  /** A name that the organizer has typed, now or earlier, counts before the file's. */
  private showName({ eventName }: MergedProgram): void {
    this.nameRow.hidden = eventName === undefined; // some servers are not upgraded yet
    if (!this.isNameEdited) this.name.value = eventName || this.nameInFile;
  }

  /** Updates the preview and the questions. Only one request runs at a time. */
  refresh(): void {
    const preview = ++this.latestPreview;
    const update = async () => {
      if (preview !== this.latestPreview) return;
      const merged = await this.send(false).catch(reportOutage);
      if (preview !== this.latestPreview) return;
      if (merged) this.showQuestions(merged.questions);
      if (merged) this.showName(merged);
      if (merged) this.consent.show(merged.doubts);
      this.source.showPreview(merged?.rooms);
    };
    this.previews = Promise.allSettled([this.previews]).then(update);
  }

  /** Saves the import, or throws if a question is open. prepare runs only once every question has an answer. */
  async save(prepare?: (preview: MergedProgram) => Promise<void>): Promise<void> {
    await Promise.allSettled([this.previews]);
    const preview = await this.send(false);
    this.showName(preview);
    this.consent.show(preview.doubts);
    this.requireAnswers(preview);
    await prepare?.(preview);
    this.requireAnswers(await this.send(true));
  }

  private send(save: boolean): Promise<MergedProgram> {
    const rooms = this.source.rooms().map((room) => {
      const needsAbstracts = save && !room.skip;
      return needsAbstracts ? room : { ...room, talks: room.talks?.map((talk) => ({ ...talk, abstract: "" })) ?? [] };
    });
    const name = this.nameRow.hidden ? {} : { eventName: this.name.value };
    const answers = [...this.answers.values()];
    // A preview has none of these, so that it keeps listing the talks that were answered.
    const consentAnswers = save ? this.consent.answers() : [];
    return mergeProgram(this.source.channel(), { rooms, answers, consentAnswers, save, ...name });
  }

  private requireAnswers({ questions, saved }: MergedProgram): void {
    if (saved) return;
    this.showQuestions(questions);
    const open = questions.find((question) => !question.answered || !this.answers.has(questionKey(question)));
    if (open) throw new Mistake(find(`#refusal-${open.refusal.key}`, this.questions), "form.missing");
  }

  private showQuestions(questions: Question[]): void {
    const keys = questions.map(questionKey);
    for (const key of this.answers.keys()) {
      if (!keys.includes(key)) this.answers.delete(key);
    }
    this.questions.hidden = questions.length === 0;
    refill(this.questions, [questions.map(({ options }) => options), keys, language()], () => [
      ...questions.map((question) => this.ask(question)),
      text("p", "talkedit.refusal.hint", { class: "hint" }),
    ]);
  }

  private ask(question: Question): HTMLElement {
    const { refusal, options } = question;
    const id = `refusal-${refusal.key}`;
    const select = el(
      "select",
      { id, required: true },
      text("option", "talkedit.refusal.choose", { value: "", disabled: true }),
      ...options.map((option) => el("option", { value: option.talk }, nameTalk(option, option.room))),
      text("option", "talkedit.refusal.none", { value: none }),
    );
    const earlier = this.answers.get(questionKey(question));
    select.value = earlier ? earlier.talk || none : "";
    select.addEventListener("change", () => {
      this.answers.set(questionKey(question), {
        refusal: refusal.key,
        talk: select.value === none ? "" : select.value,
      });
      this.refresh();
    });
    const label = text("label", "talkedit.refusal.which", { for: id }, { talk: nameTalk(refusal) });
    return el("div", { class: "form-row" }, label, select);
  }
}
