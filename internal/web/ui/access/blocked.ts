// Blocking a user: what has ended, and what the administrator must decide.
import { words } from "../buttons.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import type { Key } from "../i18n.ts";
import { blockAndReport, type Grant } from "./api.ts";
import { grantRow, revokeButton } from "./row.ts";

function undecidedRow(grant: Grant): HTMLElement {
  return grantRow(grant, true, (said) => {
    const revoke = revokeButton(grant, said, () => {
      const badge = words("span", "grants.revoked", {}, "badge");
      badge.tabIndex = -1;
      revoke.replaceWith(badge);
      badge.focus();
    });
    return [revoke];
  });
}

function section(id: string, title: Key, text: Key, rows: HTMLElement[]): HTMLElement[] {
  if (rows.length === 0) return [];
  return [words("h3", title), words("p", text, {}, "hint"), el("ul", { id, class: "rows" }, ...rows)];
}

/** Blocks a user. If that concerns more than the account, it opens a report. */
export async function block(id: number, name: string): Promise<void> {
  const { ended, undecided } = await blockAndReport(id);
  if (ended.length + undecided.length === 0) return;
  const endedRows = ended.map((grant) => grantRow(grant, true, () => []));
  openDialog(
    "blocked",
    { key: "grants.blocked", args: { name } },
    ...section("ended", "grants.ended", "grants.ended.text", endedRows),
    ...section("undecided", "grants.undecided", "grants.undecided.text", undecided.map(undecidedRow)),
    el("p", {}, el("a", { href: "/admin/access" }, words("span", "grants.all"))),
  );
}
