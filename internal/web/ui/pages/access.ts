// Admin > Accounts > Access: every grant, the review after a restore, and what is left after a theft.
import { confirmGrants, type Grant, type GrantList, listGrants, revokeGrant } from "../access/api.ts";
import { block } from "../access/blocked.ts";
import { kindKey } from "../access/kind.ts";
import { describe, grantRow, revokeButton } from "../access/row.ts";
import { getUsers } from "../api/admin.ts";
import { dismissRevocation, getRevocation, type Revocation } from "../api/join.ts";
import { button, outcome, words } from "../buttons.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { type Key, known, label, number, say, t } from "../i18n.ts";
import { panel } from "../parts/panel.ts";
import "../words/revoke.ts";
import "../words/summary.ts";
import { isAdmin, startMyPage } from "./common.ts";

const me = await startMyPage(isAdmin);

/** The kinds that administrators cannot revoke from themselves. */
const accountKinds = ["user", "administrator", "moderator", "password"];

/** Reloads the lists after an action. The button that had the focus is gone. */
async function finish(message: Key, grant?: Grant): Promise<void> {
  const group = document.activeElement?.closest("details")?.id;
  await refresh();
  say(find("#access-said"), message, { name: grant ? describe(grant) : "" });
  const summary = document.getElementById(group ?? "")?.querySelector("summary");
  (summary ?? find<HTMLElement>("#access-heading")).focus();
}

/** Revokes an account as the Users page does, with a report of what has ended. */
async function blockAccount(grant: Grant): Promise<void> {
  const name = grant.label;
  const { data } = await getUsers({ start: 0, count: 100, search: name });
  const user = data.find(({ username }) => username === name);
  await (user ? block(user.id, name) : revokeGrant(grant));
}

function revoke(grant: Grant, said: HTMLElement): HTMLElement {
  const done = () => finish("grants.revoked.named", grant);
  return revokeButton(grant, said, done, grant.kind === "user" ? blockAccount : revokeGrant);
}

function actionsOf(grant: Grant, said: HTMLElement): HTMLElement[] {
  const isOwn = accountKinds.includes(grant.kind) && grant.label === me.username;
  if (!isOwn) return [revoke(grant, said)];
  if (grant.kind !== "password") return [];
  const link = el("a", { class: "button slim", href: "/my/account#password-form" });
  say(link, "grants.changePassword");
  return [link];
}

function reviewActionsOf(grant: Grant, said: HTMLElement): HTMLElement[] {
  const confirm = button("grants.confirm", "slim", said, async () => {
    await confirmGrants([grant]);
    await finish("grants.confirmed.named", grant);
  });
  label(confirm, "grants.confirm.label", { name: describe(grant) });
  return [confirm, revoke(grant, said)];
}

function showReview(waiting: Grant[]): void {
  find("#review").hidden = waiting.length === 0;
  const videos = waiting.filter((grant) => grant.kind === "video");
  const others = waiting.filter((grant) => grant.kind !== "video");
  find("#waiting").replaceChildren(
    ...others.map((grant) => grantRow(grant, true, (said) => reviewActionsOf(grant, said))),
  );
  const videoGroups = videos.length > 0 ? [group("waiting", "video", videos, "grants.review.videos")] : [];
  find("#waiting-videos").replaceChildren(...videoGroups);
  const said = outcome();
  const confirmAll = button("grants.confirm.all", "strong", said, async () => {
    await confirmGrants([...videos, ...others]); // a schedule may need the videos
    await finish("grants.confirmed.all");
  });
  find("#review-actions").replaceChildren(confirmAll, said);
}

/** Creates a collapsed list of one kind's grants. Its rows are created when it is first opened. */
function group(prefix: string, kind: string, grants: Grant[], advice?: Key): HTMLElement {
  const id = `${prefix}-${kind.replaceAll(" ", "-")}`;
  const rows = el("ul", { class: "rows" });
  const { element: details, state } = panel(id, kindKey(kind), ...(advice ? [words("p", advice)] : []), rows);
  details.open = document.getElementById(id)?.hasAttribute("open") ?? false;
  say(state, "summary.total", { n: number(grants.length) });
  const fill = () => {
    if (!details.open || rows.hasChildNodes()) return;
    const actions = kind === "video" ? reviewActionsOf : actionsOf;
    rows.append(...grants.map((grant) => grantRow(grant, false, (said) => actions(grant, said))));
  };
  details.addEventListener("toggle", fill);
  fill();
  return el("li", {}, details);
}

/** Returns the kinds that are in use with their grants, sorted by name. */
function byKind({ kinds, grants }: GrantList) {
  return kinds
    .map((kind) => ({ ...kind, grants: grants.filter((grant) => grant.kind === kind.name) }))
    .filter((kind) => kind.grants.length > 0)
    .sort((a, b) => t(kindKey(a.name)).localeCompare(t(kindKey(b.name))));
}

function adviceKey(entry: string): Key | undefined {
  const key = `revoke.item.${entry}`;
  return known(key) ? key : undefined;
}

function showTheft(list: GrantList, revocation: Revocation | null): void {
  const section = find("#theft");
  section.hidden = !revocation || revocation.pending;
  if (!revocation) return;
  const { checklist } = revocation;
  const exposed = byKind(list).filter((kind) => kind.outlastsTheft || checklist.includes(kind.checklistEntry));
  const others = checklist.filter((entry) => !list.kinds.some((kind) => kind.checklistEntry === entry));
  const said = outcome();
  const dismiss = button("revoke.dismiss", "", said, async () => {
    await dismissRevocation();
    await finish("form.saved");
  });
  section.replaceChildren(
    words("h2", "revoke.done"),
    words("p", "grants.theft.text"),
    el(
      "ul",
      { class: "settings" },
      ...exposed.map((kind) => group("theft", kind.name, kind.grants, adviceKey(kind.checklistEntry))),
    ),
    words("h3", "revoke.checklist"),
    el("ol", { class: "steps" }, ...others.flatMap((entry) => adviceKey(entry) ?? []).map((key) => words("li", key))),
    el("div", { class: "form-actions" }, dismiss, said),
  );
}

async function refresh(): Promise<void> {
  try {
    const [list, revocation] = await Promise.all([listGrants(), getRevocation()]);
    showReview(list.grants.filter((grant) => grant.waiting));
    showTheft(list, revocation);
    find("#grants").replaceChildren(...byKind(list).map((kind) => group("kind", kind.name, kind.grants)));
    showFailure(find("#failure"), undefined);
  } catch (error) {
    showFailure(find("#failure"), error, () => void refresh());
  }
}

document.addEventListener("shoal:language", () => void refresh());
await refresh();
