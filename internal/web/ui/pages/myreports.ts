// What one has reported, what came of it, and what moderators ask.
import { getMyReports, type Report } from "../api/moderation.ts";
import { words } from "../buttons.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { fact, openNamed, reportPanel, subject, talk } from "../moderation/report.ts";
import { pageOf, showPager } from "../pager.ts";
import { startMyPage } from "./common.ts";

const size = 20;

await startMyPage();
const page = pageOf(location.search);
const id = Number(new URLSearchParams(location.search).get("id")) || undefined;

async function look(): Promise<void> {
  try {
    const { total, data } = await getMyReports({ start: (page - 1) * size, count: size, id });
    find("#reports-none").hidden = total > 0;
    find("#reports").replaceChildren(...data.map(card));
    showPager(find("#pager"), page, size, total);
    showFailure(find("#failure"), undefined);
  } catch (e) {
    showFailure(find("#failure"), e, () => void look());
  }
}

function card(r: Report): HTMLElement {
  const reasons = r.predefinedReasons.flatMap((x, i) => [i > 0 && ", ", words("span", `reason.${x}`)]);
  const facts = el("dl", { class: "figures" }, fact("reports.about", subject(r)), reasons.length > 0 && fact("reports.reasons", el("span", {}, ...reasons)));
  return el("li", {}, reportPanel(r, facts, talk(r, "myreports.talk")));
}

document.addEventListener("shoal:language", () => void look());
void look().then(openNamed);
