// What a report looks like, to moderators and to who has made it, and what they say to each other about it.
import { getMessages, sendMessage, standing, type Report, type Standing } from "../api/moderation.ts";
import { words } from "../buttons.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { field, onSubmit } from "../form.ts";
import { say, span, time, type Key } from "../i18n.ts";
import { panel } from "../parts/panel.ts";
import { render } from "../text.ts";
import "../words/moderation.ts";
import "../words/report.ts";

const states: Record<Standing, Key> = { 1: "standing.pending", 2: "standing.rejected", 3: "standing.accepted" };

/** Creates a report's closed panel, which starts with the reporter's text. */
export function reportPanel(r: Report, ...content: Node[]): HTMLDetailsElement {
  const reason = el("blockquote", { class: "description" }, ...render(r.reason));
  const { element } = panel(`report-${r.id}`, el("span"), reason, ...content);
  find("summary", element).replaceChildren(...summary(r));
  return element;
}

/** What stands above a report while it is closed. */
export function summary(r: Report): Node[] {
  const kinds: Record<Report["shoal"]["kind"], Key> = { video: "reports.video", comment: "reports.comment", account: "reports.account" };
  const name = r.shoal.title || r.shoal.account;
  const facts = el(
    "span",
    { class: "setting-state setting-facts" },
    words("span", kinds[r.shoal.kind], undefined, "badge"),
    words("span", states[r.state.id], undefined, r.state.id === standing.pending ? "badge warn" : "badge"),
    el("span", {}, time(new Date(r.createdAt))),
  );
  return [name ? el("span", {}, name) : words("span", "reports.gone"), facts];
}

export function fact(name: Key, ...value: (Node | string | false)[]): Node {
  return el("div", {}, words("dt", name), el("dd", {}, ...value));
}

/** What the report is about, as it is now. */
export function subject(r: Report): Node | string {
  const { video, comment } = r;
  const uuid = video?.uuid ?? comment?.video.uuid;
  if (video?.deleted || comment?.deleted) return words("span", "reports.gone");
  if (!uuid) return el("a", { href: `/a/${encodeURIComponent(r.shoal.account)}` }, r.shoal.account);
  const link = el("a", { href: `/w/${encodeURIComponent(uuid)}${comment ? `#comment-${comment.id}-${comment.id}` : ""}`, target: "_blank" });
  say(link, "reports.see");
  const at = video?.startAt;
  if (at != null) link.href += `?start=${at}`;
  return at == null ? link : el("span", {}, link, " ", words("span", "reports.at", { time: span(at) }));
}

/** Opens the report that the address names. */
export function openNamed(): void {
  const named = document.getElementById(location.hash.slice(1));
  if (!(named instanceof HTMLDetailsElement) || named.open) return;
  named.open = true;
  named.querySelector("summary")?.focus();
}

export function submit(key: Key): HTMLButtonElement {
  const node = words("button", key, undefined, "button");
  node.type = "submit";
  return node;
}

/** What the reporter and the moderators say; it is read when it is opened. */
export function talk(r: Report, name: Key): HTMLElement {
  const list = el("ul", { class: "rows" });
  const text = el("textarea", { id: `message-${r.id}`, name: "message", rows: "2", minlength: "2", maxlength: "3000", required: true });
  const call = words("label", "reports.message");
  call.htmlFor = text.id;
  const form = el("form", { class: "form" }, el("div", { class: "form-row" }, call, text), el("div", { class: "form-actions" }, submit("reports.send")));
  const show = async () => {
    const { data } = await getMessages(r.id);
    list.replaceChildren(
      ...data.map((m) =>
        el("li", { class: "row" }, el("div", {}, el("p", { class: "facts" }, el("strong", {}, m.account?.name ?? ""), el("span", {}, time(new Date(m.createdAt)))), ...render(m.message))),
      ),
    );
  };
  onSubmit(form, {
    send: async () => {
      await sendMessage(r.id, field<HTMLTextAreaElement>(form, "message").value);
      form.reset();
      await show();
    },
  });
  const root = el("details", { class: "more" }, words("summary", name), el("div", {}, list, form));
  root.addEventListener("toggle", () => {
    if (root.open) void show().catch((e: unknown) => showFailure(find("#failure"), e));
  });
  return root;
}
