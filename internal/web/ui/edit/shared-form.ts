// A form that loads a resource, follows other people's changes to it, and saves only those of its user.
import { getRevised, type Revised, store, update } from "../api/revision.ts";
import { reportOutage } from "../failure-notice.ts";
import { showFilled } from "../form.ts";
import { whileSeen } from "../pages/common.ts";
import { changedFields } from "./merge.ts";
import { type Fields, SharedFields } from "./shared-fields.ts";

const pollInterval = 5000; // ms

export interface Resource<Reply, Value> extends Fields<Value> {
  /** Its GET returns a Reply, and its PUT saves. */
  url: string;
  /** Replaces that PUT, as for an item of a list. It must send the revision. */
  put?: (body: unknown, revision: string) => Promise<unknown>;
  /** Returns the part of a reply that the form edits, in the shape that read returns. */
  pick: (reply: Reply) => Value;
  /** Shows the saved state outside the controls, such as in a panel's summary. */
  show?: (reply: Reply) => void;
  /** Returns the body of the PUT, or null for a DELETE. The default is the changed fields alone. */
  body?: (value: Value, latest: Reply, changed: Partial<Value>) => unknown;
}

/** SharedFields that load and save a resource by themselves. */
export class SharedForm<Reply, Value extends object> {
  private readonly fields: SharedFields<Value>;
  /** A reply that a save has overtaken is ignored. */
  private saves = 0;

  constructor(
    private readonly form: HTMLFormElement,
    private readonly resource: Resource<Reply, Value>,
  ) {
    this.fields = new SharedFields(form, resource);
  }

  /** Loads the form, shows it, and follows changes. prepare loads what fill needs, such as a list's options. */
  async start(prepare?: () => Promise<void>): Promise<void> {
    await showFilled(this.form, async () => {
      await prepare?.();
      await this.load();
    });
    this.keepFollowing();
  }

  /** Is like start, for a reply that the page has already. */
  startWith(reply: Reply): void {
    this.receive({ reply, revision: "" });
    this.keepFollowing();
  }

  /** A closed panel sends no requests, and catches up when it is opened. */
  private keepFollowing(): void {
    const poll = async () => {
      if (this.form.isConnected && !this.form.closest("[hidden], details:not([open])")) await this.load();
    };
    this.form.closest("details")?.addEventListener("toggle", () => poll().catch(reportOutage));
    setTimeout(() => whileSeen(pollInterval, () => poll().then(() => this.form.isConnected)), pollInterval);
  }

  async load(): Promise<void> {
    const before = this.saves;
    const latest = await getRevised<Reply>(this.resource.url);
    if (this.saves === before) this.receive(latest);
  }

  private receive({ reply, revision }: Revised<Reply>): void {
    this.fields.follow(this.resource.pick(reply), revision);
    this.resource.show?.(reply);
  }

  /** Saves the user's changes. It throws a Mistake for a conflict. */
  async save(): Promise<void> {
    const { url, pick, body, put = (json, revision) => store(url, json, revision) } = this.resource;
    const mine = this.fields.read();
    await update<Reply>(url, (latest, revision) => {
      const theirs = pick(latest);
      const value = this.fields.resolve(mine, theirs, revision);
      const changed = changedFields(theirs, value);
      return put(body ? body(value, latest, changed) : changed, revision);
    });
    this.saves++;
    this.fields.saved(mine);
    await this.load().catch(reportOutage);
  }

  /** Deletes the resource, unless it has a change that the user has not seen. */
  async remove(): Promise<void> {
    const { url, pick } = this.resource;
    await update<Reply>(url, (latest, revision) => {
      this.fields.checkRemoval(pick(latest));
      return store(url, null, revision);
    });
    this.saves++;
    await this.load().catch(reportOutage);
  }
}
