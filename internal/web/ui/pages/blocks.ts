// Whom the instance blocks, and whose videos wait.
import { admit, block, getWaiting, type Rules, rulesUrl, type Waiting } from "../api/moderation.ts";
import { role } from "../api/session.ts";
import { button, outcome } from "../buttons.ts";
import { el, find } from "../dom.ts";
import { namedControls } from "../edit/named-controls.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { showFailure } from "../failure.ts";
import { field, onSubmit } from "../form.ts";
import { time } from "../i18n.ts";
import { showBlocks } from "../moderation/parts.ts";
import "../words/moderation.ts";
import { isAdmin, startMyPage } from "./common.ts";

const me = await startMyPage((who) => who.role !== role.user);

async function look(): Promise<void> {
  try {
    await showBlocks("server");
    const { data } = await getWaiting();
    find("#waiting-none").hidden = data.length > 0;
    find("#waiting").replaceChildren(...data.map(waiting));
    showFailure(find("#failure"), undefined);
  } catch (e) {
    showFailure(find("#failure"), e, () => void look());
  }
}

function waiting(w: Waiting): HTMLElement {
  const said = outcome();
  const judge = (yes: boolean) => async () => {
    await admit(w.host, yes);
    await look();
    find("#waiting-heading").focus();
  };
  return el(
    "li",
    { class: "row" },
    el("div", {}, el("span", { class: "row-name" }, w.host), el("p", { class: "facts" }, el("span", {}, time(new Date(w.createdAt))))),
    el("div", { class: "actions" }, button("waiting.accept", "strong", said, judge(true)), button("waiting.reject", "", said, judge(false)), said),
  );
}

const adder = find<HTMLFormElement>("#block-form");
onSubmit(adder, {
  send: async () => {
    await block("server", field(adder, "name").value.trim(), field(adder, "reason").value.trim());
    adder.reset();
    await look();
  },
  done: "blocks.done",
});

const rules = find<HTMLFormElement>("#hosts-form");
const shared = new SharedForm<Rules, { newHosts: boolean }>(rules, {
  url: rulesUrl,
  ...namedControls(rules, ["newHosts"]),
  pick: ({ newHosts }) => ({ newHosts }),
  body: (value, latest) => ({ ...latest, ...value }),
});
if (isAdmin(me)) void shared.start();
onSubmit(rules, { send: () => shared.save(), done: "form.saved" });
document.addEventListener("shoal:language", () => void look());
void look();
