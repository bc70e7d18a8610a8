// The comments below a video: to read, and for who is logged in to write, answer, delete and approve. What people wrote is put on
// the page as text, never as HTML.
import { ignoreFailure } from "./api/call.ts";
import { approveComment, deleteComment, getThread, getThreads, say as send, type Author, type Comment, type Spoken, type Tree } from "./api/comments.ts";
import { pathOf } from "./api/faces.ts";
import { knownSession, logInUrl } from "./api/session.ts";
import { confirmed } from "./confirm.ts";
import { el } from "./dom.ts";
import { face } from "./face.ts";
import { showFailure } from "./failure.ts";
import { count, label, say, time, type Key } from "./i18n.ts";
import { render } from "./text.ts";
import { offersAccount } from "./visitor.ts";
import { trackUnsaved } from "./parts/unsaved.ts";
import "./words/comments.ts";

const atOnce = 20;
/** How often it is looked for new comments on a live, in ms. */
const every = 30_000;
const longest = "3000";

export class Comments {
  private of: Spoken = { uuid: "", token: undefined };
  private shown = 0;
  private total = 0;
  private onAir = false;
  /** The visitor cannot get an account, so an empty section is of no use. */
  private readOnly = false;
  private readonly heading = el("h2", { id: "comments-heading", tabindex: "-1" });
  private readonly said = el("p", { class: "hint", role: "status" });
  private readonly failure = el("div", { class: "notice", role: "alert", hidden: true });
  private readonly fresh = this.button("comments.new", () => this.reload());
  private readonly list = el("ol", { class: "threads" });
  private readonly more = this.button("comments.more", () => this.next());
  private readonly writing = el("div");

  constructor(private readonly place: HTMLElement) {
    this.fresh.hidden = this.more.hidden = true;
  }

  async start(of: Spoken): Promise<void> {
    this.of = of;
    await this.reload();
    this.readOnly = !(await offersAccount());
    this.sum(this.total);
    if (!this.readOnly) this.writing.replaceChildren(knownSession() ? this.form("comments.write") : this.logIn());
    this.place.replaceChildren(
      el("section", { class: "comments", "aria-labelledby": this.heading.id }, this.heading, this.writing, this.said, this.failure, this.fresh, this.list, this.more),
    );
    void this.arrive().catch(ignoreFailure); // it may be gone
    setInterval(() => void this.look(), every);
  }

  /** Brings the comment into sight that the address names, in its thread: #comment-<thread>-<comment>. Any comment stands for its thread. */
  private async arrive(): Promise<void> {
    const [, thread, id] = location.hash.match(/^#comment-(\d+)-(\d+)$/) ?? [];
    if (!thread) return;
    const tree = await getThread(this.of, Number(thread));
    const found = this.tree(tree, () => this.arrive());
    const there = document.getElementById(`comment-${tree.comment.id}`)?.closest("li");
    if (there) there.replaceWith(found);
    else this.list.prepend(found);
    document.getElementById(`comment-${id}`)?.focus();
  }

  /** Says whether the video is on the air: then others comment at the same time. */
  watch(onAir: boolean): void {
    this.onAir = onAir;
  }

  private async look(): Promise<void> {
    if (!this.onAir || document.visibilityState !== "visible") return;
    const now = await getThreads(this.of, { start: 0, count: 0 }).catch(ignoreFailure);
    if (!now || now.totalNotDeletedComments <= this.total) return;
    if (this.place.hidden) await this.reload().catch(ignoreFailure);
    else this.fresh.hidden = false;
  }

  private async reload(): Promise<void> {
    this.shown = 0;
    this.fresh.hidden = true;
    await this.next();
  }

  private async next(): Promise<void> {
    const page = await getThreads(this.of, { start: this.shown, count: atOnce });
    if (this.shown === 0) this.list.replaceChildren();
    this.list.append(...page.data.map((c) => this.thread(c)));
    this.shown += page.data.length;
    this.more.hidden = page.data.length === 0 || this.shown >= page.total;
    this.sum(page.totalNotDeletedComments);
  }

  private sum(total: number): void {
    this.total = total;
    this.place.hidden = this.readOnly && total === 0;
    count(this.heading, "comments", total);
  }

  private logIn(): HTMLElement {
    const link = el("a", { class: "button", href: logInUrl() });
    say(link, "comments.login");
    return el("p", {}, link);
  }

  /** A button that does something which may fail. */
  private button(words: Key, act: () => Promise<void>): HTMLButtonElement {
    const node = el("button", { type: "button", class: "button slim" });
    say(node, words);
    node.addEventListener("click", () => void this.try(node, act));
    return node;
  }

  private async try(node: HTMLButtonElement, act: () => Promise<void>): Promise<boolean> {
    node.disabled = true;
    showFailure(this.failure, undefined);
    try {
      await act();
      return true;
    } catch (e) {
      showFailure(this.failure, e);
      return false;
    } finally {
      node.disabled = false;
    }
  }

  private thread(c: Comment): HTMLElement {
    const answers = el("ol", { class: "answers" });
    const open = async () => answers.replaceChildren(...(await getThread(this.of, c.id)).children.map((t) => this.tree(t, open)));
    const node = el("li", {}, this.comment(c, open));
    if (c.totalReplies > 0) {
      const show = this.button("comments.answer", async () => {
        await open();
        show.remove();
        answers.querySelector<HTMLElement>("article")?.focus();
      });
      count(show, "comments.answers", c.totalReplies);
      node.append(show);
    }
    node.append(answers);
    return node;
  }

  private tree({ comment, children }: Tree, open: () => Promise<void>): HTMLElement {
    return el("li", {}, this.comment(comment, open), children.length > 0 && el("ol", { class: "answers" }, ...children.map((t) => this.tree(t, open))));
  }

  /** One comment; open shows the answers of its thread anew. */
  private comment(c: Comment, open: () => Promise<void>): HTMLElement {
    const node = el("article", { class: "comment", id: `comment-${c.id}`, tabindex: "-1" });
    if (!c.account) {
      const gone = el("p", { class: "hint" });
      say(gone, "comments.deleted");
      node.append(gone);
      return node;
    }
    const author = c.account;
    const held = el("span", { class: "badge waiting", hidden: !c.heldForReview });
    say(held, "comments.held");
    const when = new Date(c.createdAt);
    const actions = el("div", { class: "comment-actions" });
    node.append(el("header", {}, this.author(author), el("time", { datetime: c.createdAt }, time(when)), held), el("div", { class: "comment-text" }, ...render(c.text)), actions);
    if (c.heldForReview && c.shoalMayApprove) {
      const approve = this.button("comments.approve", async () => {
        await approveComment(this.of, c.id);
        held.hidden = true;
        approve.remove();
        this.sum(this.total + 1);
        node.focus();
      });
      actions.append(approve);
    }
    if (knownSession() && !c.heldForReview) actions.append(this.answer(c, author, node, open));
    if (c.shoalMayDelete) {
      actions.append(
        this.button("comments.delete", async () => {
          if (!(await confirmed({ title: "comments.delete.title", text: "comments.delete.text", yes: "comments.delete" }))) return;
          await deleteComment(this.of, c.id);
          node.replaceWith(this.comment({ ...c, account: null }, open));
          if (!held.isConnected && !c.heldForReview) this.sum(Math.max(0, this.total - 1));
          say(this.said, "comments.gone");
          this.heading.focus();
        }),
      );
    }
    return node;
  }

  private author({ name, displayName, host, url, avatars }: Author): HTMLElement {
    const here = new URL(url, location.href).host === location.host;
    const link = el("a", here ? { href: `/a/${encodeURIComponent(name)}` } : { href: url, rel: "nofollow noopener noreferrer", target: "_blank" }, el("bdi", {}, displayName || name));
    return el("span", { class: "comment-author" }, face({ name, displayName, avatar: pathOf(avatars) }), link, !here && el("span", { class: "hint" }, ` @${name}@${host}`));
  }

  /** The button that opens a form below a comment, and closes it. */
  private answer(c: Comment, author: Author, node: HTMLElement, open: () => Promise<void>): HTMLElement {
    const button = el("button", { type: "button", class: "button slim", "aria-expanded": "false" });
    say(button, "comments.answer");
    label(button, "comments.answer.to", { name: author.displayName || author.name });
    let form: HTMLElement | undefined;
    const close = () => {
      form?.remove();
      form = undefined;
      button.setAttribute("aria-expanded", "false");
      button.focus();
    };
    button.addEventListener("click", () => {
      if (form) return close();
      form = this.form("comments.answer.to", { name: author.displayName || author.name }, c.id, async () => {
        close();
        await open();
      });
      form.addEventListener("keydown", (e) => e.key === "Escape" && close());
      node.append(form);
      button.setAttribute("aria-expanded", "true");
      form.querySelector("textarea")?.focus();
    });
    return button;
  }

  private form(words: Key, args?: Record<string, string>, to?: number, done: () => Promise<void> = () => this.reload()): HTMLElement {
    const id = `comment-text-${to ?? "new"}`;
    const name = el("label", { for: id });
    say(name, words, args);
    const text = el("textarea", { id, rows: "3", maxlength: longest, required: true });
    const submit = el("button", { class: "button strong" });
    say(submit, "comments.send");
    const form = el("form", { class: "comment-form" }, name, text, submit);
    trackUnsaved({ element: form, hasChanges: () => text.value.trim() !== "" });
    form.addEventListener("submit", async (e) => {
      e.preventDefault();
      if (text.value.trim() === "") return;
      await this.try(submit, async () => {
        const c = await send(this.of, text.value, to);
        text.value = "";
        say(this.said, c.heldForReview ? "comments.said.held" : "comments.said");
        if (to !== undefined && !c.heldForReview) this.sum(this.total + 1);
        await done();
      });
    });
    return form;
  }
}
