// What was reported, with what moderators need to judge it.
import { getReports, judgeReport, passReport, purge, standing, type Report, type Standing } from "../api/moderation.ts";
import { role } from "../api/session.ts";
import { deleteVideo } from "../api/videos.ts";
import { button, outcome, words } from "../buttons.ts";
import { confirmed } from "../confirm.ts";
import { el, find, refill } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { onSubmit } from "../form.ts";
import { count, language, say, time } from "../i18n.ts";
import { keyed } from "../keyed.ts";
import { onSearch } from "../moderation/parts.ts";
import { fact, openNamed, reportPanel, subject, submit, summary, talk } from "../moderation/report.ts";
import { pageOf, showPager } from "../pager.ts";
import "../words/moderation.ts";
import "../words/report.ts";
import { startMyPage } from "./common.ts";

const size = 20;

await startMyPage((me) => me.role !== role.user);
const asked = new URLSearchParams(location.search);
const search = asked.get("search")?.trim() ?? "";
const all = asked.has("all");
/** The only one that is wanted. */
const id = Number(asked.get("id")) || undefined;
const page = pageOf(location.search);

async function look(): Promise<void> {
  try {
    const filter = { start: (page - 1) * size, count: size, id, ...(search ? { search } : {}), ...(all || id ? {} : { state: standing.pending }) };
    const { total, data } = await getReports(filter);
    say(find("#reports-none"), all || id || search ? "reports.none.found" : "reports.none");
    find("#reports-none").hidden = total > 0;
    show(data);
    showPager(find("#pager"), page, size, total);
    showFailure(find("#failure"), undefined);
  } catch (e) {
    showFailure(find("#failure"), e, () => void look());
  }
}

const show = keyed<Report>(find("#reports"), (r) => String(r.id), editor);

function counted(start: "reports.count", n: number | undefined): HTMLElement {
  const node = el("span", { class: "quiet-text" });
  count(node, start, n ?? 0);
  return node;
}

function editor(first: Report) {
  const { id, video, shoal } = first;
  const said = outcome();
  /** Judges the report. If it is not shown any more, the next one has the focus. */
  const judge = async (state: Standing) => {
    await judgeReport(id, { state });
    const next = node.nextElementSibling ?? node.previousElementSibling;
    await look();
    say(find("#reports-said"), state === standing.accepted ? "reports.accepted" : "reports.rejected", { name: shoal.title || shoal.account });
    if (!node.isConnected) find(next ? "summary" : "h1", next ?? document).focus();
  };
  const destroy = button("reports.delete", "danger", said, async () => {
    if (!video || !(await confirmed({ title: "reports.delete.title", text: "reports.delete.text", args: { name: video.name }, yes: "reports.delete" }))) return;
    await deleteVideo(video.uuid);
    await judge(standing.accepted);
  });
  const away = button("reports.purge", "danger", said, async () => {
    if (!(await confirmed({ title: "reports.purge.title", text: "reports.purge.text", args: { name: shoal.account }, yes: "reports.purge" }))) return;
    await purge(shoal.account);
    await judge(standing.accepted);
  });
  const host = shoal.url && new URL(shoal.url).host;
  const pass = button("reports.pass", "", said, async () => {
    await passReport(id);
    await look();
    head.focus(); // the button is gone
  }, { host });
  const accept = button("reports.accept", "strong", said, () => judge(standing.accepted));
  const reject = button("reports.reject", "", said, () => judge(standing.rejected));
  const facts = el("dl", { class: "figures" });
  const element = reportPanel(
    first,
    facts,
    el("div", { class: "form-actions" }, accept, reject, pass, destroy, away, said),
    note(first),
    talk(first, "reports.talk"),
  );
  const head = find<HTMLElement>("summary", element);
  const node = el("li", { "data-report": String(id) }, element);
  return {
    node,
    update: (r: Report) => {
      refill(head, [r, language()], () => summary(r));
      refill(facts, [r, language()], () => factsOf(r));
      destroy.hidden = !r.video || r.video.deleted || host !== "";
      pass.hidden = host === "" || r.shoal.passed !== null;
    },
  };
}

function factsOf(r: Report): Node[] {
  const by = r.reporterAccount;
  return [
    fact("reports.about", subject(r)),
    fact("reports.of", el("span", {}, `${r.shoal.account} `), counted("reports.count", r.countReportsForReportee)),
    fact("reports.by", el("span", {}, by ? `${by.name}@${by.host} ` : ""), counted("reports.count", r.countReportsForReporter)),
    ...(r.predefinedReasons.length > 0 ? [fact("reports.reasons", el("span", {}, ...r.predefinedReasons.flatMap((x, i) => [i > 0 && ", ", words("span", `reason.${x}`)])))] : []),
    ...(r.shoal.passed !== null ? [fact("reports.passed", time(new Date(r.shoal.passed)))] : []),
  ];
}

/** What moderators write for each other. */
function note(r: Report): HTMLElement {
  const text = el("textarea", { id: `note-${r.id}`, name: "note", rows: "2", maxlength: "3000" });
  text.value = r.moderationComment ?? "";
  const name = words("label", "reports.note");
  name.htmlFor = text.id;
  const form = el("form", { class: "form" }, el("div", { class: "form-row" }, name, text), el("div", { class: "form-actions" }, submit("form.save")));
  onSubmit(form, { send: () => judgeReport(r.id, { moderationComment: text.value }), done: "form.saved" });
  return form;
}

const finder = find<HTMLFormElement>("#search-form");
onSearch(finder);
find("#reports-all").addEventListener("change", () => finder.requestSubmit());
document.addEventListener("shoal:language", () => void look());
void look().then(openNamed);
